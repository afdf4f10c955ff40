/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: volume sources that pods and PersistentVolumes share. Most belong to drivers that were
 * removed from Kubernetes, but whose fields are still validated.
 */
#include "api/server/strategy/core/volume_source.h"

static void require_all(struct volume_source_check *c, const struct field_path *p,
			const struct value *source, const char *const *names)
{
	for (; *names != NULL; names++)
		check_required(c->e, p, source, *names);
}

static void check_secret_ref(struct volume_source_check *c, const struct field_path *p,
			     const struct value *source)
{
	const struct value *ref = value_get(source, "secretRef");

	if (ref == NULL)
		return;
	check_required(c->e, IN(p, "secretRef"), ref, "name");
	if (c->pod == NULL)
		check_required(c->e, IN(p, "secretRef"), ref, "namespace");
}

void check_host_path(struct volume_source_check *c, const struct field_path *p,
		     const struct value *source)
{
	static const char *const types[] = {
		"",     "BlockDevice",  "CharDevice", "Directory", "DirectoryOrCreate",
		"File", "FileOrCreate", "Socket",     NULL
	};
	if (!check_required(c->e, p, source, "path"))
		return;
	check_format(c->e, p, source, "path", FORMAT_NO_BACKSTEPS);
	check_enum(c->e, p, source, "type", types);
}

static void check_partition(struct volume_source_check *c, const struct field_path *p,
			    const struct value *source)
{
	int64_t n = value_integer(value_get(source, "partition"));

	if (n < 0 || n > 255)
		bad_int(c->e, IN(p, "partition"), n, "must be between 1 and 255, inclusive");
}

void check_gce(struct volume_source_check *c, const struct field_path *p,
	       const struct value *source)
{
	check_required(c->e, p, source, "pdName");
	check_partition(c, p, source);
}

void check_aws(struct volume_source_check *c, const struct field_path *p,
	       const struct value *source)
{
	check_required(c->e, p, source, "volumeID");
	check_partition(c, p, source);
}

void check_nfs(struct volume_source_check *c, const struct field_path *p,
	       const struct value *source)
{
	const struct value *path = value_get(source, "path");

	check_required(c->e, p, source, "server");
	check_required(c->e, p, source, "path");
	if (value_empty(path) || value_bytes(path).data[0] != '/')
		bad_text(c->e, IN(p, "path"), value_bytes(path), "must be an absolute path");
}

/* ---- iSCSI names: iqn.2001-04.com.example:storage, eui. and 16, naa. and 32 letters or digits
 * ---- */

static bool is_alnum(uint8_t c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

static bool is_digit(uint8_t c)
{
	return c >= '0' && c <= '9';
}

static bool is_fixed_name(struct bytes t, size_t len)
{
	for (size_t i = 4; i < t.len; i++) {
		if (!is_alnum(t.data[i]))
			return false;
	}
	return t.len == 4 + len;
}

static bool is_iqn(struct bytes t)
{
	const uint8_t *s = t.data;
	size_t i = 12;

	if (t.len < 15 || s[3] != '.' || s[8] != '-' || s[11] != '.')
		return false;
	for (size_t j = 4; j < 11; j++) {
		if (j != 8 && !is_digit(s[j]))
			return false;
	}
	while (i < t.len && (is_alnum(s[i]) || s[i] == '-' || s[i] == '.'))
		i++;
	if (i == 12 || i + 1 >= t.len || s[i] != ':')
		return false;
	for (i++; i < t.len; i++) {
		if (strchr(",;*&$| \t\n\r\f", s[i]) != NULL)
			return false;
	}
	return true;
}

static void check_iscsi_name(struct volume_source_check *c, const struct field_path *p,
			     const struct value *name)
{
	struct bytes t = value_bytes(name);
	bool iqn = bytes_has_prefix(t, BYTES_STR("iqn")),
	     eui = bytes_has_prefix(t, BYTES_STR("eui")),
	     naa = bytes_has_prefix(t, BYTES_STR("naa"));

	if (!iqn && !eui && !naa)
		bad_text(c->e, p, t,
			 c->pod != NULL ? "must be valid format starting with iqn, eui, or naa"
					: "must be valid format");
	else if ((iqn && !is_iqn(t)) || (eui && !is_fixed_name(t, 16)) ||
		 (naa && !is_fixed_name(t, 32)))
		bad_text(c->e, p, t, "must be valid format");
}

static void check_iscsi_length(struct volume_source_check *c, const struct field_path *p,
			       const struct value *source)
{
	static const char text[] = "Total length of <volume name>:<iscsi.targetPortal> must be "
				   "under 64 characters if iscsi.initiatorName is specified.";
	struct bytes portal = value_get_bytes(source, "targetPortal");

	if (strlen(c->volume_name) + 1 + portal.len <= 64)
		return;
	if (c->pod != NULL)
		bad_text(c->e, IN(p->up, "name"), BYTES_STR(c->volume_name), "%s", text);
	else
		bad_text(c->e, IN(p, "targetportal"), portal, "%s", text);
}

void check_iscsi(struct volume_source_check *c, const struct field_path *p,
		 const struct value *source)
{
	const struct value *lun = value_get(source, "lun"),
			   *initiator = value_get(source, "initiatorName");

	if (initiator != NULL && c->pod == NULL)
		check_iscsi_length(c, p, source);
	check_required(c->e, p, source, "targetPortal");
	if (check_required(c->e, p, source, "iqn"))
		check_iscsi_name(c, IN(p, "iqn"), value_get(source, "iqn"));
	if (value_integer(lun) < 0 || value_integer(lun) > 255)
		bad_int(c->e, IN(p, "lun"), value_integer(lun),
			"must be between 0 and 255, inclusive");
	if ((value_true(value_get(source, "chapAuthDiscovery")) ||
	     value_true(value_get(source, "chapAuthSession"))) &&
	    value_get(source, "secretRef") == NULL)
		bad_required(c->e, IN(p, "secretRef"), "");
	if (c->pod == NULL && value_get(source, "secretRef") != NULL)
		check_required(c->e, IN(p, "secretRef"), value_get(source, "secretRef"), "name");
	if (initiator != NULL)
		check_iscsi_name(c, IN(p, "initiatorname"), initiator);
	if (initiator != NULL && c->pod != NULL)
		check_iscsi_length(c, p, source);
}

void check_glusterfs(struct volume_source_check *c, const struct field_path *p,
		     const struct value *source)
{
	const struct value *ns = value_get(source, "endpointsNamespace");

	check_required(c->e, p, source, "endpoints");
	check_required(c->e, p, source, "path");
	if (c->pod != NULL || ns == NULL)
		return;
	if (value_empty(ns))
		bad_value(c->e, IN(p, "endpointsNamespace"), ns,
			  "if the endpointnamespace is set, it must be a valid namespace name");
	else
		check_text(c->e, IN(p, "endpointsNamespace"), value_bytes(ns),
			   FORMAT_DNS1123_LABEL);
}

void check_flocker(struct volume_source_check *c, const struct field_path *p,
		   const struct value *source)
{
	const struct value *name = value_get(source, "datasetName");
	struct bytes t = value_bytes(name);

	if (value_empty(name) && value_empty(value_get(source, "datasetUUID")))
		bad_required(c->e, p, "one of datasetName and datasetUUID is required");
	else if (!value_empty(name) && !value_empty(value_get(source, "datasetUUID")))
		bad_text(c->e, p, BYTES_STR("resource"),
			 "datasetName and datasetUUID can not be specified simultaneously");
	if (t.len > 0 && memchr(t.data, '/', t.len) != NULL)
		bad_text(c->e, IN(p, "datasetName"), t, "must not contain '/'");
}

void check_rbd(struct volume_source_check *c, const struct field_path *p,
	       const struct value *source)
{
	static const char *const names[] = { "monitors", "image", NULL };

	require_all(c, p, source, names);
}

void check_cinder(struct volume_source_check *c, const struct field_path *p,
		  const struct value *source)
{
	check_required(c->e, p, source, "volumeID");
	check_secret_ref(c, p, source);
}

void check_cephfs(struct volume_source_check *c, const struct field_path *p,
		  const struct value *source)
{
	check_required(c->e, p, source, "monitors");
}

/* "host:port,host:port" */
static bool is_registry(struct bytes t)
{
	size_t start = 0;

	for (size_t i = 0; i <= t.len; i++) {
		struct bytes pair;
		const uint8_t *colon;

		if (i < t.len && t.data[i] != ',')
			continue;
		pair = BYTES(t.data + start, i - start);
		colon = pair.len > 0 ? memrchr(pair.data, ':', pair.len) : NULL;
		if (colon == NULL || memchr(pair.data, ':', (size_t)(colon - pair.data)) != NULL)
			return false;
		start = i + 1;
	}
	return true;
}

void check_quobyte(struct volume_source_check *c, const struct field_path *p,
		   const struct value *source)
{
	static const char pairs[] =
		"must be a host:port pair or multiple pairs separated by commas";
	const struct value *registry = value_get(source, "registry");

	if (value_empty(registry))
		bad_required(c->e, IN(p, "registry"), pairs);
	else if (value_get_bytes(source, "tenant").len >= 65)
		bad_required(c->e, IN(p, "tenant"),
			     "must be a UUID and may not exceed a length of 64 characters");
	else if (!is_registry(value_bytes(registry)))
		bad_value(c->e, IN(p, "registry"), registry, "%s", pairs);
	check_required(c->e, p, source, "volume");
}

void check_fc(struct volume_source_check *c, const struct field_path *p, const struct value *source)
{
	const struct value *names = value_get(source, "targetWWNs"),
			   *lun = value_get(source, "lun");
	bool wwids = value_count(value_get(source, "wwids")) > 0;

	if (value_count(names) == 0 && !wwids)
		bad_required(c->e, IN(p, "targetWWNs"),
			     "must specify either targetWWNs or wwids, but not both");
	if (value_count(names) > 0 && wwids)
		bad_value(c->e, IN(p, "targetWWNs"), names,
			  "targetWWNs and wwids can not be specified simultaneously");
	if (value_count(names) == 0)
		return;
	if (lun == NULL)
		bad_required(c->e, IN(p, "lun"), "lun is required if targetWWNs is specified");
	else if (value_integer(lun) < 0 || value_integer(lun) > 255)
		bad_value(c->e, IN(p, "lun"), lun, "must be between 0 and 255, inclusive");
}

/* Returns true if the domain of the key is kubernetes.io, k8s.io or a subdomain. */
static bool is_reserved(struct bytes key)
{
	static const char *const domains[] = { "kubernetes.io", "k8s.io" };
	const uint8_t *slash = key.len > 0 ? memchr(key.data, '/', key.len) : NULL;
	size_t len = slash == NULL ? key.len : (size_t)(slash - key.data);

	for (size_t i = 0; i < ARRAY_SIZE(domains); i++) {
		size_t n = strlen(domains[i]);

		if (len >= n && memcmp(key.data + len - n, domains[i], n) == 0 &&
		    (len == n || key.data[len - n - 1] == '.'))
			return true;
	}
	return false;
}

void check_flex(struct volume_source_check *c, const struct field_path *p,
		const struct value *source)
{
	const struct value *options = value_get(source, "options");

	check_required(c->e, p, source, "driver");
	for (EACH(i, options)) {
		struct bytes key = member_key(value_member_at(options, i));

		if (is_reserved(key))
			bad_text(c->e, KEY(IN(p, "options"), key), key,
				 "kubernetes.io and k8s.io namespaces are reserved");
	}
}

void check_azure_file(struct volume_source_check *c, const struct field_path *p,
		      const struct value *source)
{
	static const char *const names[] = { "secretName", "shareName", NULL };
	const struct value *ns = value_get(source, "secretNamespace");

	require_all(c, p, source, names);
	if (c->pod == NULL && ns != NULL && value_empty(ns))
		bad_required(c->e, IN(p, "secretNamespace"), "");
}

void check_vsphere(struct volume_source_check *c, const struct field_path *p,
		   const struct value *source)
{
	check_required(c->e, p, source, "volumePath");
}

void check_photon(struct volume_source_check *c, const struct field_path *p,
		  const struct value *source)
{
	check_required(c->e, p, source, "pdID");
}

void check_portworx(struct volume_source_check *c, const struct field_path *p,
		    const struct value *source)
{
	check_required(c->e, p, source, "volumeID");
}

void check_azure_disk(struct volume_source_check *c, const struct field_path *p,
		      const struct value *source)
{
	static const char *const modes[] = { "None", "ReadOnly", "ReadWrite", NULL };
	static const char *const kinds[] = { "Dedicated", "Managed", "Shared", NULL };
	static const char *const managed[] = {
		"/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/"
		"disks/{disk-id}",
		NULL
	};
	static const char *const blob[] = {
		"https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd",
		NULL
	};
	static const char *const names[] = { "diskName", "diskURI", NULL };
	const struct value *uri = value_get(source, "diskURI"), *kind = value_get(source, "kind");

	require_all(c, p, source, names);
	check_given_enum(c->e, p, source, "cachingMode", modes);
	check_given_enum(c->e, p, source, "kind", kinds);
	if (value_is(kind, "Managed")) {
		if (!bytes_has_prefix(value_bytes(uri), BYTES_STR("/subscriptions/")))
			bad_unsupported(c->e, IN(p, "diskURI"), uri, managed);
	} else if (kind != NULL && !bytes_has_prefix(value_bytes(uri), BYTES_STR("https://"))) {
		bad_unsupported(c->e, IN(p, "diskURI"), uri, blob);
	}
}

void check_storageos(struct volume_source_check *c, const struct field_path *p,
		     const struct value *source)
{
	check_required_format(c->e, p, source, "volumeName", FORMAT_DNS1123_LABEL);
	check_format(c->e, p, source, "volumeNamespace", FORMAT_DNS1123_LABEL);
	check_secret_ref(c, p, source);
}

void check_scale_io(struct volume_source_check *c, const struct field_path *p,
		    const struct value *source)
{
	static const char *const names[] = { "gateway", "system", "volumeName", NULL };

	require_all(c, p, source, names);
}
