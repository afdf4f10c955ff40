# SPDX-License-Identifier: Apache-2.0
"""Middlewares, and what requests through them must get. Traefik 3.7 gives the same answers.

A case is: Middlewares, request line, request headers, status, further results. A result is a header of the
response, or with "pod " or "login " one that this server got; there, "line" is the request line. None: absent.
A request line may end with "tls", or with "proxy" if it comes from a trusted proxy.
"""
import base64

USERS = "ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="
ANN = {"Authorization": "Basic " + base64.b64encode(b"ann:secret").decode()}
WRONG = {"Authorization": "Basic " + base64.b64encode(b"ann:guess").decode()}
PREFLIGHT = {"Origin": "https://a.example", "Access-Control-Request-Method": "PUT"}
HSTS = "strict-transport-security"
ORIGIN = "access-control-allow-origin"


def middlewares(client, login, short_login):
    ranges = ["192.0.2.0/25", "2001:db8:0:1::/64"]
    hourly = {"average": 1, "period": "1h"}
    return {
        "pw": {"basicAuth": {"secret": "users"}},
        "pw2": {"basicAuth": {"secret": "ann", "realm": "Our staff", "removeHeader": True, "headerField": "X-User"}},
        "here": {"ipAllowList": {"sourceRange": [*ranges, client]}},
        "away": {"ipWhiteList": {"sourceRange": ranges}},
        "depth": {"ipAllowList": {"sourceRange": ranges, "ipStrategy": {"depth": 2}, "rejectStatusCode": 404}},
        "skip": {"ipAllowList": {"sourceRange": ranges, "ipStrategy": {"excludedIPs": ["198.51.100.0/24"]}}},
        "twice": {"rateLimit": {**hourly, "burst": 2}},
        "keyed": {"rateLimit": {**hourly, "sourceCriterion": {"requestHeaderName": "X-Key"}}},
        "subnet": {"rateLimit": {**hourly, "sourceCriterion": {"ipStrategy": {"depth": 1, "ipv6Subnet": 63}}}},
        "https": {"redirectScheme": {"scheme": "https", "permanent": True}},
        "port": {"redirectScheme": {"scheme": "https", "port": "8443"}},
        "dav": {"redirectRegex": {"regex": "https://(.*)/.well-known/(?:card|cal)dav", "permanent": True,
                                  "replacement": "https://${1}/remote.php/dav"}},
        "www": {"redirectRegex": {"regex": r"^http://(old\.)?www\.([^/]+)/(.*)", "replacement": "http://$2/$$${1}$3"}},
        "part": {"redirectRegex": {"regex": "/(?:old|new)/", "replacement": "/new/"}},
        "strip": {"stripPrefix": {"prefixes": ["/app", "/v1/"]}},
        "a": {"headers": {"customRequestHeaders": {"X-A": "a", "X-Drop": "", "Host": "inner.example"},
                          "customResponseHeaders": {"X-A": "%[src], 'a'; \\b", "Server": ""}}},
        "b": {"headers": {"customRequestHeaders": {"X-A": "b"}, "customResponseHeaders": {"X-A": "b"}}},
        "safe": {"headers": {"frameDeny": True, "customFrameOptionsValue": "SAMEORIGIN", "browserXssFilter": True,
                             "contentTypeNosniff": True, "contentSecurityPolicy": "a;\nb\n", "stsSeconds": 9,
                             "stsIncludeSubdomains": True, "stsPreload": True,
                             "sslProxyHeaders": {"X-Forwarded-Proto": "https"}}},
        "hosts": {"headers": {"allowedHosts": ["hosts.example"]}},
        "cors": {"headers": {"accessControlAllowOriginList": ["https://a.example"], "accessControlMaxAge": 7,
                             "accessControlAllowOriginListRegex": [r"^https://\w+\.b\.example$"],
                             "accessControlAllowMethods": ["GET", "PUT"], "addVaryHeader": True}},
        "ask": {"forwardAuth": {"address": f"{login}/verify?a=b", "authResponseHeaders": ["X-User", "X-Role"],
                                "addAuthCookiesToResponse": ["kept"], "trustForwardHeader": True}},
        "ask2": {"forwardAuth": {"address": short_login, "authRequestHeaders": ["X-Status"],
                                 "authResponseHeadersRegex": "^X-U", "preserveRequestMethod": True,
                                 "preserveLocationHeader": True, "authSigninURL": "https://in.example/"}},
        "all": {"chain": {"middlewares": [{"name": "https"}, {"name": "here"}, {"name": "pw"}, {"name": "strip"}]}},
    }


def via(addresses):
    return {"X-Forwarded-For": addresses}


def cases(client, login):
    return [
        ("pw", "GET /", {}, 401, {"www-authenticate": 'Basic realm="traefik"'}),
        ("pw", "GET /", WRONG, 401, {}),
        ("pw", "POST /", ANN, 200, {"pod authorization": ANN["Authorization"], "pod body": "data"}),
        ("pw2", "GET /", WRONG, 401, {"www-authenticate": 'Basic realm="Our staff"'}),
        ("pw2", "GET /", {**ANN, "X-User": "root"}, 200, {"pod authorization": None, "pod x-user": "ann"}),
        ("here", "GET /", {}, 200, {}),
        ("away", "GET /", via("192.0.2.1"), 403, {}),
        ("here away", "GET /", {}, 403, {}),
        ("depth", "GET /", via("192.0.2.1, 192.0.2.1"), 404, {}),
        ("depth", "GET / proxy", via("192.0.2.127, 198.51.100.1"), 200, {}),
        ("depth", "GET / proxy", via("192.0.2.128, 192.0.2.1"), 404, {}),
        ("skip", "GET / proxy", via("2001:DB8:0:1::5, 198.51.100.1"), 200, {}),
        ("skip", "GET / proxy", via("2001:db8::1:5, 198.51.100.1"), 403, {}),
        ("skip", "GET / proxy", via("192.0.2.1, unknown, 198.51.100.1"), 403, {}),
        *[("twice pw", "GET /", WRONG, status, {}) for status in (401, 401, 429)],
        *[("pw twice", "GET /", user, status, {}) for user, status in ((WRONG, 401), (ANN, 200), (ANN, 200), (ANN, 429))],
        *[("keyed ask twice", "GET /", {"X-Key": key}, status, {}) for key, status in zip("aabc", (200, 429, 200, 429))],
        *[("subnet", "GET / proxy", via(f"2001:db8:0:{n}::1"), status, {}) for n, status in enumerate((200, 429, 200))],
        ("https", "GET /a%20b?c", {}, 301, {"location": "https://https.example/a%20b?c"}),
        ("https", "POST /", {"X-Forwarded-Proto": "https"}, 308, {}),
        ("https", "GET / proxy", {"X-Forwarded-Proto": "https"}, 200, {}),
        ("https", "GET / tls", {}, 200, {}),
        ("port", "GET / tls", {}, 302, {"location": "https://port.example:8443/"}),
        ("port", "POST /", {}, 307, {}),
        ("dav", "GET /.well-known/caldav?a tls", {}, 301, {"location": "https://dav.example/remote.php/dav?a"}),
        ("dav", f"GET /{'a/' * 3000} tls", {}, 200, {}),
        ("www", "POST /a%0D?b", {}, 307, {"location": "http://example/$a%0D?b"}),
        ("part", "GET /a/old/b", {}, 302, {"location": "http://part.example/a/new/b"}),
        ("part", "GET /a/new/b", {}, 200, {}),
        ("strip", "GET /app/a%20b?c", {"X-Forwarded-Prefix": "/x"}, 200,
         {"pod line": "GET /a%20b?c", "pod x-forwarded-prefix": "/app"}),
        *[("strip", f"GET {path}", {}, 200, {"pod line": f"GET {rest}"}) for path, rest in (
            ("/app", "/"), ("/apple", "/le"), ("/app/v1/a", "/v1/a"), ("/v1/a", "/a"), ("//%61pp/a", "/a"), ("/x", "/x"))],
        ("a b", "GET /", {"X-A": "c", "X-Drop": "1"}, 200,
         {"pod x-a": "b", "pod x-drop": None, "pod host": "inner.example", "x-a": "%[src], 'a'; \\b", "server": None}),
        ("b pw", "GET /", {}, 401, {"x-a": "b"}),
        ("pw b", "GET /", {}, 401, {"x-a": None}),
        ("safe", "GET /", {}, 200, {HSTS: None, "x-frame-options": "SAMEORIGIN", "x-content-type-options": "nosniff",
                                    "x-xss-protection": "1; mode=block", "content-security-policy": "a; b"}),
        *[("safe", f"GET / {way}", {"X-Forwarded-Proto": "https"}, 200, {HSTS: "max-age=9; includeSubDomains; preload"})
          for way in ("tls", "proxy")],
        ("hosts", "GET /", {}, 200, {}),
        ("b hosts", "GET /", {}, 500, {}),
        ("cors pw", "OPTIONS /", PREFLIGHT, 200, {ORIGIN: "https://a.example", "access-control-max-age": "7",
                                                  "access-control-allow-methods": "GET,PUT", "pod line": None}),
        ("cors", "GET /", {"Origin": "https://x.b.example"}, 200, {ORIGIN: "https://x.b.example", "vary": "Origin"}),
        ("cors", "GET /", {"Origin": "https://x.b.example.test"}, 200, {ORIGIN: None}),
        ("ask", "POST //%61?b", {"X-Role": "root", "X-Forwarded-Uri": "/", "X-Forwarded-Host": "x", "Cookie": "c=1"}, 200,
         {"login line": "GET /verify?a=b", "login x-forwarded-uri": "/a?b", "login x-forwarded-method": "POST",
          "login x-forwarded-host": "ask.example", "login x-forwarded-proto": "http", "login x-forwarded-for": client,
          "login cookie": "c=1", "pod x-user": "ann", "pod x-role": None, "pod body": "data", "set-cookie": "kept=1"}),
        ("ask", "GET /", {"X-Status": "302"}, 302, {"location": f"{login}/in", "set-cookie": "kept=1,other=2"}),
        ("ask", "GET /", {"X-Status": "401"}, 401, {"body": "from login"}),
        ("ask", "GET /", {"X-Status": "500"}, 500, {}),
        ("strip ask", "GET /app/a", {}, 200, {"login x-forwarded-uri": "/a"}),
        ("ask2", "PATCH /", {"Cookie": "c=1", "X-Uid": "0"}, 200,
         {"login line": "PATCH /", "login cookie": None, "pod x-user": "ann", "pod x-uid": None}),
        ("ask2", "GET /", {"X-Status": "303"}, 303, {"location": "/in", "body": "from login"}),
        ("ask2", "GET /", {"X-Status": "401"}, 302, {"location": "https://in.example/"}),
        ("all", "GET /app/a", {}, 301, {}),
        ("all", "GET /app/a tls", {}, 401, {}),
        ("all", "GET /app/a tls", ANN, 200, {"pod line": "GET /a"}),
    ]
