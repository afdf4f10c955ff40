# SPDX-License-Identifier: Apache-2.0
"""Calls every route and gRPC method of a master with odd arguments. The server may refuse each.

Resources come from discovery, methods from the .proto files, and other paths and parameters from the server's source."""
import json
import pathlib
import re
import sys

import grpc
from objects import quote
from values import NUMBERS, odd_text

TREE = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(TREE / "tests/e2e/check"))
from odd_grpc import pack  # noqa: E402

METHODS = ("GET", "POST", "PUT", "PATCH", "DELETE")
LASTING = re.compile(r"&watch=|/(log|exec|attach|portforward|proxy|tunnel)\?")
VARIANTS = 12  # Of each gRPC method. The first has no odd field.
# An administrator's call would replace the program, reboot a machine, or change the members.
DISRUPTIVE = re.compile(r"tripod.v1.Maintenance/(?!Read)|Join/(Admit|Leave|Move)|/MemberAdd")


def read_sources(*patterns):
    return "\n".join(path.read_text() for pattern in patterns for path in sorted(TREE.glob(pattern)))


def read_methods(*directories):
    """The path of each method, the name of its request, and the fields of its directory's messages."""
    for directory in directories:
        files = [re.sub(r"//.*|enum \w+ \{[^}]*\}", "", path.read_text()) for path in sorted(TREE.glob(f"proto/{directory}/*.proto"))]
        messages = {name: re.findall(r"([\w.]+) (\w+) = (\d+)", body)
                    for name, body in re.findall(r"(?ms)^message (\w+) \{(.*?)(?=^\w|\Z)", "\n".join(files))}
        for text in files:
            package = re.search(r"(?m)^package ([\w.]+);", text)[1]
            for service, body in re.findall(r"(?ms)^service (\w+) \{(.*?)^\}", text):
                for method, request in re.findall(r"rpc (\w+)\((?:stream )?(?:[\w.]*\.)?(\w+)", body):
                    yield f"/{package}.{service}/{method}", request, messages


class Calls:
    def __init__(self, schemas):
        source = read_sources("api/server/**/*.[ch]", "api/machinery/tripod/*.h")
        self.kinds = list(schemas.kinds.values())
        self.paths = sorted({*re.findall(r'"(/[a-z.][\w./-]*)"', source),
                             *("/ui/" + name for name in re.findall(r'strcmp\(name, "(\w+)"', read_sources("api/server/dashboard/*.c")))})
        self.parameters = sorted(set(re.findall(r'\((?:q|&[\w>-]*query), "(\w+)"', source)) - {"dryRun"})

    @staticmethod
    def usual_fields(o):
        group, _, version = o.content["apiVersion"].rpartition("/")
        return {"group": group, "version": version, "resource": o.kind.plural, "namespace": o.namespace, "name": o.name, "at": "0s",
                "key": "/odd", "field_manager": "odd", "json": json.dumps(o.content)}

    def make_query(self, o, chance):
        usual = self.usual_fields(o)
        query = {name: usual[name] for name in self.parameters if name in usual}
        for name in chance.sample(self.parameters, chance.randrange(3)):
            query[name] = chance.choice((odd_text("a", chance)[:2000], str(chance.choice(NUMBERS))))
        return "&".join(f"{name}={quote(value)}" for name, value in query.items())

    def call_route(self, api, method, path, o, chance):
        """A response that may last needs a connection of its own."""
        target = f"{path}?dryRun=All&{self.make_query(o, chance)}"
        api.call(method, target, {"metadata": {"name": o.name}} if method.startswith("P") else None,
                 "merge-patch+json" if method == "PATCH" else "json", stream=LASTING.search(target) is not None)

    def call_paths(self, api, methods, objects, chance):
        status, index = api.call("GET", "/")
        for path in sorted({*self.paths, *(json.loads(index)["paths"] if status == 200 else ())}):
            for method in methods:
                self.call_route(api, method, path, chance.choice(objects), chance)

    def call_resources(self, api, objects, chance):
        for kind in self.kinds:
            o = chance.choice([o for o in objects if o.kind.plural == kind.plural] or objects)
            collection = f"{kind.prefix}{f'/namespaces/{o.namespace}' if kind.namespaced else ''}/{kind.plural}"
            item = f"{collection}/{quote(o.name)}"
            for path in (collection, item, *(f"{item}/{name}" for name in kind.subresources)):
                for method in METHODS:
                    self.call_route(api, method, path, o, chance)

    def make_message(self, messages, name, usual, oddness, chance, depth=0):
        message = {}
        for kind, field, number in messages[name]:
            is_odd = chance.random() < oddness
            if kind in messages:
                value = self.make_message(messages, kind, usual, oddness, chance, depth + 1) if depth < 3 and not is_odd else None
            elif not is_odd:
                value = usual.get(field) if kind in ("string", "bytes") else None
            elif kind in ("string", "bytes"):
                value = odd_text(usual.get(field) or "a", chance)
            elif "." in kind:  # FieldMask and Any begin with a string.
                value = {1: odd_text("spec", chance)}
            else:
                value = chance.choice((1, 2, -1, 2**31, 2**63 - 1))
            message[int(number)] = value
        return message

    def call_methods(self, member, channel, methods, objects, chance):
        with channel:
            for path, request, messages in methods:
                for variant in range(VARIANTS):
                    usual = self.usual_fields(chance.choice(objects))
                    if re.search("/(List|Watch)", path):
                        del usual["name"]
                    if re.search("/(History|Undo)", path):
                        del usual["version"]
                    message = pack(self.make_message(messages, request, usual, 0.2 if variant else 0, chance))
                    member.last_request = f"{path} {message[:300]}"
                    replies = channel.unary_stream(path)(message, timeout=2)
                    try:
                        next(replies, None)
                        member.codes["OK"] += 1
                    except grpc.RpcError as e:
                        member.codes[e.code().name] += 1
                    replies.cancel()

    def call_all(self, member, objects, chance):
        if member.may(verb="*", group="*", resource="*"):
            sys.exit("an administrator's calls could upgrade or reboot the machines: use the kubeconfig of a team")
        self.call_paths(member, METHODS, objects, chance)
        self.call_resources(member, objects, chance)
        self.call_methods(member, member.open_channel(), read_methods("tripod", "grpc"), objects, chance)

    def call_as_administrator(self, admin, lab, objects, chance):
        """This may delete any key of the store."""
        env = dict(re.findall(r"ETCDCTL_(\w+)=(?:https://)?(.*)", pathlib.Path(lab.dir, "etcdctl.env").read_text()))
        credentials = grpc.ssl_channel_credentials(*(pathlib.Path(env[name]).read_bytes() for name in ("CACERT", "KEY", "CERT")))
        for channel, directory in (admin.open_channel(), "tripod"), (admin.open_channel(env["ENDPOINTS"], credentials), "etcd"):
            methods = [method for method in read_methods("grpc", directory) if not DISRUPTIVE.search(method[0])]
            self.call_methods(admin, channel, methods, objects, chance)
