# SPDX-License-Identifier: Apache-2.0
# Files, tokens and requests with the results that Tripod and kube-apiserver must both give.
import copy
import time

import login_lab as lab
from login_lab import URL, becomes, check, token

ANNA = {"username": "oidc:a@x"}
TOKENS = "admin,admin,0,system:masters\n"
RBAC = "/apis/rbac.authorization.k8s.io/v1"


def issuer(name, **fields):
    return {"issuer": {"url": f"{URL}/{name}", "audiences": ["kube"], "certificateAuthority": lab.CA, **fields},
            "claimValidationRules": [{"claim": "hd", "requiredValue": "x"}],
            "claimMappings": {"username": {"claim": "email", "prefix": "oidc:"}, "groups": {"claim": "groups", "prefix": "g:"}}}


def webhook(name, policy, version, *conditions, **fields):
    return {"type": "Webhook", "name": name, "webhook": {
        "timeout": "30s", "failurePolicy": policy, "subjectAccessReviewVersion": version, "matchConditionSubjectAccessReviewVersion": "v1",
        "connectionInfo": {"type": "KubeConfigFile", "kubeConfigFile": lab.kubeconfig(name)},
        "matchConditions": [{"expression": c} for c in (*conditions, "'hooked' in request.groups")], **fields}}


FILES = {
    "authentication": lab.configuration("Authentication", anonymous={"enabled": True, "conditions": [{"path": "/apis"}]}, jwt=[
        issuer("plain"),
        {**issuer("cel", audiences=["kube", "web"], audienceMatchPolicy="MatchAny", discoveryURL=f"{URL}/cel/elsewhere"),
         "claimValidationRules": [{"expression": "claims.?level.orValue(1.0) + 1.0 < 5.0"}, {"expression": "!has(claims.is__dash__banned)"}],
         "claimMappings": {"username": {"expression": "claims.sub"}, "uid": {"claim": "hd"}, "groups": {"expression": "claims.?roles.orValue('').split(',').map(r, r)"},
                           "extra": [{"key": "example.org/team", "valueExpression": "claims.?org.team.orValue(null)"}]},
         "userValidationRules": [{"expression": "user.groups.all(g, !g.startsWith('system:'))", "message": "reserved"}]},
        issuer("liar"), issuer("untrusted", certificateAuthority=""), issuer("late"), issuer("huge")]),
    "authorization": lab.configuration("Authorization", authorizers=[
        webhook("strict", "Deny", "v1", "request.resourceAttributes.namespace != 'soft'", cacheAuthorizedRequests=False, unauthorizedTTL="1h"),
        webhook("soft", "NoOpinion", "v1beta1", "request.resourceAttributes.namespace == 'soft'"),
        {"type": "Node", "name": "node"}, {"type": "RBAC", "name": "rbac"}]),
}
# The file, the place, an invalid value, and a word of both programs' messages.
MISTAKES = [
    ("authentication", "jwt.0.issuer.url", "http://127.0.0.1:9443", "https"),
    ("authentication", "jwt.0.issuer.url", URL + "/?a", "query"),
    ("authentication", "jwt.0.issuer.url", URL + "/cel", "issuer.url"),
    ("authentication", "jwt.0.issuer.url", "https://kubernetes.default.svc.cluster.local", "issuer"),
    ("authentication", "jwt.0.issuer.URL", URL, "unknown field"),
    ("authentication", "jwt.0.issuer.audiences", [], "audiences"),
    ("authentication", "jwt.0.issuer.audiences", ["a", "b"], "MatchAny"),
    ("authentication", "jwt.0.issuer.certificateAuthority", "ca.crt", "certificateAuthority"),
    ("authentication", "jwt.0.claimMappings.username.prefix", None, "prefix"),
    ("authentication", "jwt.1.claimMappings.username.expression", "claims.email", "email_verified"),
    ("authentication", "jwt.1.claimMappings.extra.0.key", "a.k8s.io/b", "reserved"),
    ("authentication", "jwt.1.claimValidationRules.0.expression", "claims.ok", "bool"),
    ("authentication", "jwt.1.userValidationRules.0.expression", "user.name == ''", "undefined field"),
    ("authentication", "anonymous.enabled", False, "conditions"),
    ("authorization", "authorizers.0.webhook.timeout", "31s", "30s"),
    ("authorization", "authorizers.0.webhook.failurePolicy", "deny", "NoOpinion"),
    ("authorization", "authorizers.0.webhook.matchConditions.0.expression", "request.user", "bool"),
    ("authorization", "authorizers.0.name", "rbac", "name"),
]


def check_mistakes(error_of):
    for n, (name, place, value, word) in enumerate(MISTAKES):
        at = document = copy.deepcopy(FILES[name])
        *steps, last = place.split(".")
        for step in steps:
            at = at[int(step) if step.isdigit() else step]
        at[last] = value
        error = error_of(name, lab.write("mistake", document))
        check(f"mistake.{n}_{last}", word in error or error, True)


def check_tokens(api):
    now, mapped = int(time.time()), {"username": "s1", "uid": "x"}
    cases = {
        **{kind + bits: (token(alg=kind + bits), ANNA) for kind in ("RS", "PS", "ES") for bits in ("256", "384", "512")},
        "no_key_id": (token(kid=""), ANNA),
        "unsigned": (token(alg="none"), 401),
        "shared_secret": (token(alg="HS256"), 401),
        "other_key": (token(key="next", kid="ES256"), 401),
        "other_claims": (token(alg="RS256", email="b@x").rsplit(".", 1)[0] + "." + token(alg="RS256").rsplit(".", 1)[1], 401),
        "expired": (token(exp=now - 5), 401),
        "no_expiry": (token(exp=...), 401),
        "expiry_in_quotes": (token(exp=str(now + 3600)), ANNA),
        "soon_valid": (token(nbf=now + 30), ANNA),
        "not_yet_valid": (token(nbf=now + 3000), 401),
        "malformed_time": (token(nbf="soon"), 401),
        "other_audience": (token(aud="web"), 401),
        "audiences": (token(aud=["web", "kube"]), ANNA),
        "no_audience": (token(aud=...), 401),
        "issuer_with_slash": (token("plain/"), 401),
        "discovery_of_another_issuer": (token("liar"), 401),
        "unknown_ca": (token("untrusted"), 401),
        "unverified_email": (token(email_verified=False), 401),
        "verified_in_quotes": (token(email_verified="true"), 401),
        "no_name": (token(email=...), 401),
        "required_claim": (token(hd="y"), 401),
        "groups": (token(groups=["a", "ü"]), {**ANNA, "groups": ["g:a", "g:ü"]}),
        "one_group": (token(groups="a"), {**ANNA, "groups": ["g:a"]}),
        "null_groups": (token(groups=None), ANNA),
        "number_as_group": (token(groups=[1]), 401),
        "id": (token(jti="7"), {**ANNA, "extra": {"authentication.kubernetes.io/credential-id": ["JTI=7"]}}),
        "cel": (token("cel", aud="web", level=2, roles="a,,b", org={"team": "t"}), {**mapped, "groups": ["a", "b"], "extra": {"example.org/team": ["t"]}}),
        "cel_defaults": (token("cel"), mapped),
        "cel_rule": (token("cel", level=4), 401),
        "cel_error": (token("cel", level="high"), 401),
        "cel_escape": (token("cel", **{"is-banned": 1}), 401),
        "cel_empty_name": (token("cel", sub=""), 401),
        "cel_no_uid": (token("cel", hd=...), 401),
        "cel_user_rule": (token("cel", roles="system:masters"), 401),
        "webhook": ("hook-a", {"username": "hook-a", "groups": ["hooked"], "extra": {"k": ["v"]}}),
        "webhook_refuses": ("nobody", 401),
        "webhook_for_other_audience": ("hook-other", 401),
    }
    for name, (bearer, want) in cases.items():
        check(f"token.{name}", api.who(bearer), want)
        if f"token.{name}" in lab.failures:
            print(" ", api.json("admin", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": bearer}})["status"])
    check("anonymous.only_on_its_paths", [api.code(None, path) for path in ("/apis", "/api")], [403, 401])
    reviews = [api.json("admin", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": t, "audiences": ["other"]}}) for t in ("hook-other", "hook-b", token())]
    check("review.audiences", [r["status"].get("authenticated", False) for r in reviews], [True, False, False])


def check_keys(api):
    check("issuer.down_from_the_start", api.who(token("late")), 401)
    lab.down.clear()
    becomes("issuer.comes_up", lambda: api.who(token("late")), ANNA)
    lab.published.append("next")
    lab.published.remove("ES384")
    becomes("keys.new_one_is_found", lambda: api.who(token(key="next")), ANNA)
    check("keys.withdrawn_one_is_refused", api.who(token(alg="ES384")), 401)
    lab.down.add("plain")
    time.sleep(1.1)  # Then an unknown key makes the master ask again.
    check("keys.outlast_their_issuer", [api.who(token(kid="unknown")), api.who(token())], [401, ANNA])
    lab.down.clear()


def asked(namespace):
    return [body["spec"] for _, body in lab.received if body.get("spec", {}).get("resourceAttributes", {}).get("namespace") == namespace]


def check_access(api):
    def pods(namespace, bearer="hook-a", rest=""):
        return api.code(bearer, f"/api/v1/namespaces/{namespace}/pods{rest}")

    binding = {"metadata": {"name": "a"}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"}, "subjects": [{"kind": "User", "name": "hook-a"}]}
    check("access.bind_is_asked_for", api.code("hook-boss", RBAC + "/clusterrolebindings", binding), 201)
    becomes("access.no_opinion_leaves_it_to_rbac", lambda: [pods("other"), pods("other", "hook-b")], [200, 403])
    check("access.allowed_without_cache", [pods("allow", "hook-b"), time.sleep(0.01), pods("allow", "hook-b"), len(asked("allow"))], [200, None, 200, 2])
    check("access.denied_with_cache", [pods("deny"), pods("deny"), len(asked("deny"))], [403, 403, 1])
    check("access.failures_refuse", {pods("both"), pods("fail"), pods("garbage"), api.code("hook-a", "/api")} - {403, 500}, set())
    check("access.failure_without_opinion", [pods("soft"), asked("soft")[0]["group"]], [200, ["hooked", "system:authenticated"]])
    for rest in ("", "/p"):
        pods("seen", rest=rest + "?labelSelector=a!%3Db,c&fieldSelector=spec.nodeName%3Dn")
    at = {"namespace": "seen", "version": "v1", "resource": "pods"}
    selectors = {"fieldSelector": {"requirements": [{"key": "spec.nodeName", "operator": "In", "values": ["n"]}]},
                 "labelSelector": {"requirements": [{"key": "a", "operator": "NotIn", "values": ["b"]}, {"key": "c", "operator": "Exists"}]}}
    check("access.reviews", asked("seen"), [{"user": "hook-a", "groups": ["hooked", "system:authenticated"], "extra": {"k": ["v"]}, "resourceAttributes": {**at, **more}}
                                            for more in ({"verb": "list", **selectors}, {"verb": "get", "name": "p"})])
    spec = {"user": "u", "groups": ["hooked"], "resourceAttributes": {"namespace": "deny", "verb": "get", "resource": "pods"}}
    check("access.subject_access_review", api.json("admin", "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"spec": spec})["status"],
          {"allowed": False, "denied": True, "reason": "not today"})
    failed = [api.json("admin", "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"spec": {**spec, "resourceAttributes": {"namespace": n, "verb": "get", "resource": "secrets"}}})
              for n in ("fail", "soft")]
    check("access.review_names_the_failure", [sorted(r["status"]) for r in failed], [["allowed", "denied", "evaluationError"], ["allowed", "evaluationError"]])
    check("access.impersonation", [api.who(t, headers={"Impersonate-User": "x"}) for t in ("hook-boss", "hook-b")], [{"username": "x"}, 403])
    large = {"metadata": {"name": "large"}, "data": {"a": "x" * 900000}}
    check("access.body_waits", api.json("hook-boss", "/api/v1/namespaces/default/configmaps", large).get("data") == large["data"], True)
    socket = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "A" * 22 + "==", "Origin": URL,
              "Sec-WebSocket-Protocol": "base64url.bearer.authorization.k8s.io." + lab.encode(b"hook-socket") + ", base64.binary.k8s.io"}
    check("access.websocket", api.code(None, "/api/v1/namespaces/allow/pods?watch=1", headers=socket), 101)
