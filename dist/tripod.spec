# SPDX-License-Identifier: Apache-2.0
# The content of the release archive as a package; dist/release defines the macros tripod_*.
#
# rpm deletes the files of the earlier version at once, while its daemons may have to keep running.
# So install.sh makes hard links of the package's files, and removes those when no process uses them.

# Files stay as they are, and nothing of the building machine is recorded.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _buildhost tripod
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _binary_filedigest_algorithm 8
%global _rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm
%global content /opt/tripod/package/%{tripod_name}

Name: tripod
Version: %{tripod_version}
Release: 1
Summary: Kubernetes-compatible, highly available cluster in one program
License: Apache-2.0, and those in /opt/tripod/current/licenses
AutoReqProv: no
Requires(post,preun): coreutils findutils grep sed
# It has the types of pods with seLinuxOptions. Other pods run without it.
Recommends: (container-selinux if selinux-policy-targeted)

%description
API server with etcd API, scheduler, controllers, node agent, service proxy,
DNS and Ingress, with all libraries and programs that they need.

%install
mkdir -p %{buildroot}/opt/tripod/package %{buildroot}/usr/bin
cp -al %{tripod_tree} %{buildroot}%{content}
ln -s ../../opt/tripod/current/bin/tripod %{buildroot}/usr/bin/tripod

%post
if [ -d /etc/selinux/targeted/policy ]; then
	semodule -s targeted -i %{content}/share/tripod/tripod-targeted.cil ||
		echo "tripod: without its SELinux module, pods with seLinuxOptions cannot use replicated volumes" >&2
fi
%{content}/install.sh package-installed %{content}

%preun
[ "$1" != 0 ] || %{content}/install.sh package-removed

%postun
if [ "$1" = 0 ] && [ -d /etc/selinux/targeted/policy ]; then
	semodule -s targeted -r tripod-targeted || true
fi

%files
%defattr(-,root,root,-)
/opt/tripod
/usr/bin/tripod
