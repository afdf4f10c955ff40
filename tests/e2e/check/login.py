# SPDX-License-Identifier: Apache-2.0
# Login at Tripod: the cases that it shares with Kubernetes, and its own.
import base64
import json
import os
import signal
import sys
import time
from pathlib import Path

import grpc
import login_cases as cases
import login_lab as lab
from login_lab import URL, becomes, check, configure, token

api = lab.Api()


def check_issuer():
    def issue():
        return api.json("admin", "/api/v1/namespaces/default/serviceaccounts/default/token", {})["status"]["token"]

    tokens = [issue()]
    for name in ("first", "second"):
        configure("service-account-issuer", {"issuer": f"{URL}/{name}", "jwksURI": f"{URL}/keys"})
        tokens.append(issue())
    found = api.json("admin", "/.well-known/openid-configuration")
    check("own_issuer.is_published", [found["issuer"], found["jwks_uri"]], [f"{URL}/second", f"{URL}/keys"])
    check("own_issuer.is_in_tokens", json.loads(base64.urlsafe_b64decode(tokens[2].split(".")[1] + "=="))["iss"], f"{URL}/second")
    check("own_issuer.old_tokens_hold", [api.code(t, "/api") for t in tokens], [200] * 3)
    check("own_issuer.also_after_unset", [lab.settings("unset", "service-account-issuer")] + [api.code(t, "/api") for t in tokens], ["", 200, 200, 200])
    configure("service-account-issuer", {"issuer": f"{URL}/second", "formerIssuers": []})
    check("own_issuer.can_be_dropped", [api.code(t, "/api") for t in tokens], [200, 401, 200])


def check_theft():
    """A user of the provider has a role only by a group, and has made a token with it."""
    def stolen(*words):
        return lab.run("stolen", "user", *words, "--since", "1h", "--yes")

    def bind(name, kind, subject, role="edit"):
        binding = {"metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": role}, "subjects": [{"kind": kind, "name": subject}]}
        check(f"theft.binds_{name}", api.code("admin", f"{cases.RBAC}/namespaces/default/rolebindings", binding), 201)

    def log_in(email):
        return token(email=email, groups=["web"], iat=int(time.time()))

    account, gina, colleague = "/api/v1/namespaces/default/serviceaccounts", log_in("gina@x"), log_in("b@x")
    bind("group", "Group", "g:web")
    becomes("theft.has_its_role", lambda: api.code(gina, account, {"metadata": {"name": "made"}}), 201)
    made = api.json(gina, f"{account}/made/token", {})["status"]["token"]
    watch = api.send(gina, f"{account}?watch=true").getresponse()
    check("theft.knows_a_typo", "check the name" in stolen("oidc:gine@x").stderr, True)
    check("theft.knows_a_typo_in_a_group", "no binding names the group" in stolen("oidc:gina@x", "--group", "web").stderr, True)
    bind("viewers", "Group", "g:other", "view")
    plans = [stolen("oidc:gina@x", "--group", group, "--dry-run") for group in ("g:other", "g:web")]
    check("theft.named_groups_count", [(p.returncode, "    default\n" in p.stdout) for p in plans], [(0, False), (0, True)])
    report = stolen("oidc:gina@x")
    check("theft.assumes_all_groups", [report.returncode, "    default\n" in report.stdout], [0, True])
    check("theft.ends_the_tokens", [api.code(t, "/api") for t in (gina, made, colleague)], [401, 401, 200])
    check("theft.ends_the_watch", b"Unauthorized" in watch.read(), True)
    becomes("theft.allows_a_new_login", lambda: api.code(log_in("gina@x"), "/api"), 200)
    bind("user", "User", "oidc:b@x")
    check("theft.delete_knows_what_stays", "can still log in" in lab.run("user", "delete", "oidc:b@x", "--yes").stderr, True)


def check_admission():
    """Each rule stops users who have a right, so a missing answer must not count as "not allowed"."""
    def add(resource, **fields):
        path = f"/apis/admissionregistration.k8s.io/v1/{resource}"
        check(f"admission.adds_{resource}", api.code("admin", path, {"metadata": {"name": "a"}, **fields}), 201)

    def rules(resource):
        return [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": [resource]}]

    def unreachable(name, **fields):
        return {"name": f"{name}.example.org", "clientConfig": {"url": "https://127.0.0.1:1"}, "rules": rules("secrets"),
                "sideEffects": "None", "admissionReviewVersions": ["v1"], **fields}

    def create(bearer, resource, **fields):
        return api.code(bearer, f"/api/v1/namespaces/default/{resource}?dryRun=All", fields)

    has_right = "authorizer.group('').resource('pods').namespace('allow').check(request.resource.resource).allowed()"
    errored = "request.userInfo.username == 'hook-a' && authorizer.group('').resource('secrets').namespace(object.metadata.name).check('get').errored()"
    add("validatingadmissionpolicies", spec={"failurePolicy": "Ignore", "matchConstraints": {"resourceRules": rules("serviceaccounts/token")},
                                             "validations": [{"expression": f"!{has_right}"}]})
    add("validatingadmissionpolicybindings", spec={"policyName": "a", "validationActions": ["Deny"]})
    add("mutatingwebhookconfigurations", webhooks=[unreachable("first", failurePolicy="Ignore"),
                                                   unreachable("second", matchConditions=[{"name": "c", "expression": has_right}]),
                                                   unreachable("third", rules=rules("endpoints"), matchConditions=[{"name": "c", "expression": errored}])])
    issue, name = "serviceaccounts/default/token", {"name": "s"}
    becomes("admission.is_in_effect", lambda: [create("admin", issue), create("admin", "secrets", metadata=name)], [422, 500])
    check("admission.missing_answer_is_an_error", create("hook-boss", issue), 429)
    becomes("admission.answer_decides", lambda: create("hook-boss", issue), 422)
    check("admission.match_condition_waits", create("hook-boss", "secrets", metadata=name), 500)
    check("admission.sees_a_failed_webhook", [api.code("hook-a", "/api/v1/namespaces/allow/endpoints?dryRun=All", {"metadata": {"name": n}}) for n in ("fail", "soft", "deny")],
          [500, 201, 201])  # In "soft" RBAC allows it afterwards, which drops the error.


def check_shares():
    """More questions than a webhook gets at once. On a slow machine those in the queue may get 429."""
    def flood(name, requests):
        lab.flood_ends.clear()
        lab.received.clear()
        clients = [api.send(*request) for request in requests]
        becomes(f"shares.{name}_reach_the_webhook", lambda: len(lab.received) >= 64, True)
        return clients

    def end(clients):
        lab.flood_ends.set()
        return {client.getresponse().status for client in clients} - {429}

    clients = flood("reads", [("hook-a", f"/api/v1/namespaces/allow/configmaps/flood{n}") for n in range(135)])
    check("shares.another_user_is_authorized", api.code("hook-b", "/api/v1/namespaces/allow/configmaps/other"), 404)
    check("shares.reads_are_answered", end(clients), {404})
    clients = flood("wrong_tokens", [(f"flood{n}", "/api") for n in range(135)])
    login = api.send("hook-new", "/api/v1/namespaces/allow/configmaps/other")
    review = api.json("admin", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": "hook-reviewed"}})
    check("shares.another_client_reviews_a_token", review["status"]["authenticated"], True)
    check("shares.a_login_from_the_same_address_waits", [end(clients), login.getresponse().status], [{401}, 404])


def check_history():
    """The webhook allows hook-v1 all that has the version v1, and its answers are not cached."""
    api.code("admin", "/api/v1/namespaces/allow/secrets", {"metadata": {"name": "s1"}})
    check("history.review_has_the_version", api.code("hook-v1", "/ui/history?namespace=allow&resource=secrets&name=s1"), 200)
    check("history.is_refused_by_the_webhook", api.code("hook-a", "/ui/history?namespace=deny&resource=secrets&name=s1"), 403)
    changes = api.json("hook-v1", "/ui/history?namespace=allow")["changes"]
    check("history.first_answer_is_complete", {"namespaces", "secrets"} - {c["resource"] for c in changes}, set())


def check_undo():
    api.code("admin", "/api/v1/namespaces", {"metadata": {"name": "lost"}})
    api.code("admin", "/api/v1/namespaces/lost/secrets", {"metadata": {"name": "s1"}})
    lab.kubectl("admin", "delete", "namespace", "lost")
    for name, option, code in ("dry_run", "&dryRun=true", 404), ("namespace", "", 200):
        text = api.send("hook-v1", "/ui/undo?resource=namespaces&name=lost" + option, {}).getresponse().read().decode()
        check(f"undo.{name}_waits_for_the_webhook", text if "FAILED" in text or '"s1"' not in text else api.code("admin", "/api/v1/namespaces/lost/secrets/s1"), code)


def check_custom_version():
    """The calls name no version, and the webhook allows only v1."""
    def field(number, data):
        return bytes([number << 3 | 2, len(data)]) + data

    channel = grpc.secure_channel(f"{lab.MASTER}:6443", grpc.ssl_channel_credentials(Path("pki/ca.crt").read_bytes()), [("grpc.enable_http_proxy", 0)])
    for version, code in ("v1", "OK"), ("v2", "PERMISSION_DENIED"):
        group = f"{version}.example.test"
        api.code("admin", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": f"kites.{group}"}, "spec": {
            "group": group, "scope": "Cluster", "names": {"kind": "Kite", "plural": "kites"},
            "versions": [{"name": version, "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}})
        becomes(f"grpc.{version}_is_served", lambda path=f"/apis/{group}/{version}/kites": api.code("admin", path), 200)
        request = field(1, field(1, group.encode()) + field(3, b"kites"))
        calls = [channel.unary_unary(f"/tripod.v1.State/{method}").future(request, 60, [("authorization", "Bearer hook-v1")]) for method in ("List", "History")]
        check(f"grpc.review_of_a_custom_resource_has_{version}", [call.code().name for call in calls], [code, code])
    channel.close()


def check_narrow_rights():
    api.code("admin", "/api/v1/namespaces/allow/secrets", {"metadata": {"name": "s2"}})
    page = api.json("admin", "/api/v1/namespaces/allow/secrets?fieldSelector=metadata.name%3Ds1&limit=1")
    check("list.of_one_name_tells_no_other", [len(page["items"]), page["metadata"].get("continue")], [1, None])


def check_no_lockout():
    hook = cases.webhook("strict", "Deny", "v1", matchConditions=[], cacheAuthorizedRequests=False)
    document = lab.configuration("Authorization", authorizers=[hook])
    check("lockout.rbac_is_required", "Node and RBAC" in lab.settings("set", "authorization", lab.write("mistake", document)), True)
    document["authorizers"] += cases.FILES["authorization"]["authorizers"][2:]
    configure("authorization", document)
    check("dashboard.asks_the_webhook", [api.code(t, "/ui/status") for t in ("hook-boss", "hook-b")], [200, 403])
    check("settings.ask_the_webhook", [api.code(t, "/tripod/v1/settings") for t in ("hook-boss", "hook-b")], [200, 403])
    check("kubectl.body_waits", lab.kubectl("hook-boss", "create", "configmap", "k", "--from-file", lab.write("large", "x" * 900000)), "configmap/k created")
    lab.write("strict.conf", {"clusters": [{"cluster": {"server": "https://127.0.0.1:1", "certificate-authority": "lab.crt"}}]})
    configure("authorization", document)
    check("lockout.users_are_refused", api.code("hook-a", "/api"), 403)
    check("lockout.administrator_works", api.code("admin", "/api/v1/namespaces", {"metadata": {"name": "new"}}), 201)
    becomes("lockout.controllers_work", lambda: api.code("admin", "/api/v1/namespaces/new/serviceaccounts/default"), 200)
    check("lockout.ends", [lab.settings("unset", "authorization"), api.code("hook-a", "/api")], ["", 200])


def check_shutdown():
    pid = int(Path("run/master-1.pid").read_text())
    clients = [api.send("slow", "/api") for _ in range(8)]
    clients.pop().close()
    becomes("waiting.reaches_the_webhook", lambda: any(body.get("spec", {}).get("token") == "slow" for _, body in lab.received), True)
    check("waiting.others_are_served", api.who(token()), cases.ANNA)
    os.kill(pid, signal.SIGTERM)
    becomes("waiting.master_stops", lambda: os.path.exists(f"/proc/{pid}/exe"), False)
    log = Path("log/master-1.log").read_text()
    check("log.has_no_secret_and_no_crash", [word for word in ("hook-a", "of-the-master", "ssertion", "Sanitizer") if word in log], [])


lab.down.add("late")
lab.serve()
configure("tokens", cases.TOKENS)
configure("token-webhook", Path(lab.kubeconfig("token")).read_text())
policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata", "users": ["s1"]}]}
configure("audit", {"auditPolicyFile": lab.write("policy", policy), "auditWebhookConfigFile": lab.kubeconfig("audit"), "auditWebhookBatchMaxWaitMs": 0})
for setting, content in cases.FILES.items():
    configure(setting, content)
cases.check_mistakes(lambda name, file: lab.settings("set", name, file))
cases.check_tokens(api)
check("token.with_many_groups", len(api.who(token(groups=[f"{n:060}" for n in range(500)]))["groups"]), 500)
too_long = api.json("admin", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token(padding="x" * 50000)}})
check("token.too_long_has_a_reason", "more than 65536 bytes" in too_long["status"]["error"], True)
check("token.key_set_above_the_limit", api.who(token("huge")), 401)
becomes("audit.reaches_its_webhook", lambda: any(path == "/audit" for path, _ in lab.received), True)
check("audit.can_be_unset", lab.settings("unset", "audit"), "")
cases.check_keys(api)
cases.check_access(api)
configure("token-webhook", {"kubeConfigFile": "token.conf", "version": "v1", "cacheTTL": "0s"})
check_issuer()
api.code("admin", "/api/v1/namespaces", {"metadata": {"name": "allow"}})
check_history()
check_undo()
check_custom_version()
check_narrow_rights()
check_shares()
check_theft()
check_admission()
check_no_lockout()
check_shutdown()
sys.exit(bool(lab.failures))
