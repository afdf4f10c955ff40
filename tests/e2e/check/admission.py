# SPDX-License-Identifier: Apache-2.0
# The cases of admission_cases.py at Tripod, and what only its setting has.
import subprocess
import sys

import admission_cases as cases
import login_lab as lab

api = cases.Api()


def enabling(name, configuration):
    file = lab.write("one", lab.configuration("Admission", plugins=[{"name": name, "configuration": configuration}]))
    return {"enableAdmissionPlugins": [name], "admissionControlConfigFile": file}


def refuses(name, setting, text):
    error = lab.settings("set", "admission", lab.write("setting", setting))
    lab.check(f"mistake.{name}", text if text in error else error, text)


def ingress(namespace, name, host, annotations=None, method="POST", **spec):
    path = f"/apis/networking.k8s.io/v1/namespaces/{namespace}/ingresses" + f"/{name}" * (method == "PATCH")
    return api.write(path, {"metadata": {"name": name, "annotations": annotations}, "spec": {"ingressClassName": "tripod", "rules": [{"host": host}], **spec}},
                     method=method)[:3]


cases.serve()
lab.configure("tokens", cases.TOKENS)
api.make("default/services", "old", spec={"ports": [{"port": 1}], "externalIPs": ["192.0.2.1", "192.0.2.2"]})
api.make("default/pods", "old", spec=cases.pod()["spec"])
lab.configure("admission", {"enableAdmissionPlugins": cases.PLUGINS, "disableAdmissionPlugins": cases.DISABLED,
                            "admissionControlConfigFile": cases.write_file()})
cases.check_all(api)
lab.check("external_ips.kept", api.write("default/services/old", {"spec": {"externalIPs": ["192.0.2.2"]}}, method="PATCH"), "ok")
lab.check("tolerations.bounded", api.try_pod("plain", cases.pod(tolerations=[cases.tolerate(f"k{i}") for i in range(257)])),
          cases.refused("PodTolerationRestriction allows 256 tolerations in a pod or an annotation"))
shown = subprocess.run(["tripod", "settings", "--cluster", lab.DIR, "show", "admission"], capture_output=True, text=True, check=True).stdout
lab.check("show.hides_secrets", [text for text in ("PRIVATE", "hook-secret", "of-the-master", "YTpi", "pool=all") if text in shown], ["pool=all"])

api.make("/apis/apps/v1/namespaces/team/deployments", "d", spec={"selector": {"matchLabels": {"a": "b"}}, "template": {**cases.pod("app:1"), "metadata": {"labels": {"a": "b"}}}})
lab.becomes("controllers.pass_the_plugins", lambda: [p["spec"]["nodeSelector"] for p in api.json("admin", "/api/v1/namespaces/team/pods")["items"]], [{"pool": "team"}])
lab.check("controllers.ask_for_images", cases.reviews[-1]["containers"], [{"image": "app:1"}])

lab.check("hosts.first_use", [ingress("plain", "older", "*.plain.test"), ingress("team", "a", "a.team.test", {"tripod.io/host-namespaces": "open"})], ["ok"] * 2)
lab.check("hosts.shared", ingress("team", "b", "a.team.test"), "ok")
lab.becomes("hosts.shared_with_consent", lambda: ingress("open", "a", "a.team.test"), "ok")
lab.check("hosts.taken", [ingress("plain", "a", "a.team.test"), ingress("plain", "older", "a.team.test", method="PATCH"), ingress("plain", "a", "*.team.test"),
                          ingress("team", "c", "a.plain.test"), ingress("plain", "a", "b.test", tls=[{"hosts": ["a.team.test"]}]),
                          ingress("plain", "a", "b.test", {"nginx.ingress.kubernetes.io/server-alias": "c.test, A.team.test"})], ["403"] * 6)
lab.check("hosts.taken_as_alias", [ingress("team", "alias", "d.test", {"nginx.ingress.kubernetes.io/server-alias": "E.test"}), ingress("plain", "e", "e.test")], ["ok", "403"])
lab.check("hosts.taken_by_the_status", api.write("/apis/networking.k8s.io/v1/namespaces/plain/ingresses/older/status",
          {"metadata": {"annotations": {"nginx.ingress.kubernetes.io/server-alias": "e.test"}}}, method="PATCH")[:3], "403")


def ingress_class(name, controller):
    return api.write("/apis/networking.k8s.io/v1/ingressclasses", {"metadata": {"name": name}, "spec": {"controller": controller}})[:3]


lab.check("hosts.dormant", [ingress("open", name, "f.test", ingressClassName=name) for name in ("early", "foreign")] +
          [ingress("plain", "f", "f.test"), ingress("team", "late", "f.test", ingressClassName="late")] +
          [ingress(namespace, "moved", "g.test", ingressClassName="moved") for namespace in ("plain", "team")], ["ok"] * 6)
lab.check("hosts.no_class_takes_them", [ingress_class(name, "tripod.io/ingress") for name in ("early", "late")], ["403"] * 2)
lab.check("hosts.other_classes", [ingress_class("moved", "tripod.io/ingress"), ingress_class("foreign", "example.com/other")], ["ok"] * 2)

refuses("name", {"enableAdmissionPlugins": ["alwayspullimages"]}, 'unknown plugin "alwayspullimages"')
refuses("both", {"enableAdmissionPlugins": ["Priority"], "disableAdmissionPlugins": ["Priority"]}, "both enabled and disabled")
refuses("needed", {"disableAdmissionPlugins": ["NamespaceLifecycle"]}, "cannot be disabled")
refuses("unconfigured", {"enableAdmissionPlugins": ["EventRateLimit"]}, "needs an entry")
refuses("off", {"admissionControlConfigFile": "selectors"}, "configured, but off")
refuses("burst", enabling("EventRateLimit", cases.event_limits({"type": "User", "qps": 1})), "limits[0]: burst")
refuses("level", enabling("PodSecurity", cases.pod_security(defaults={"warn": "Baseline"})), "defaults.warn")
refuses("selector", enabling("PodNodeSelector", {"podNodeSelectorPluginConfig": {"a": {"b": "c"}}}), "must be labels")

lab.configure("admission", {"enableAdmissionPlugins": ["AlwaysPullImages", "ImagePolicyWebhook"],
                            "admissionControlConfigFile": lab.write("legacy", cases.image_policy(defaultAllow=True))})
lab.check("image.fails_open", api.try_pod("default", cases.pod("fail"), show="metadata.annotations"), {"alpha.image-policy.k8s.io/failed-open": "true"})
lab.check("pull.old_pod_can_change", api.write("default/pods/old", {"metadata": {"labels": {"a": "b"}}}, "spec.containers.0.imagePullPolicy", method="PATCH"), "IfNotPresent")
lab.check("webhook.credentials_end", cases.seen_by(api, "validating"), "None False")
lab.configure("admission", {"enableAdmissionPlugins": ["AlwaysDeny"]})
lab.check("deny.refuses", api.try_pod("default", cases.pod()), cases.refused("admission control is denying all modifications"))
lab.check("unset.admits", [lab.settings("unset", "admission"), api.try_pod("default", cases.pod("bad", hostPID=True))], ["", "ok"])
sys.exit(bool(lab.failures))
