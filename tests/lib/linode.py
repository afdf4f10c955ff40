#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""For tests: the parts of Linode's API v4 that the provider "linode" uses, as its OpenAPI description has them.

  linode.py ADDRESS CERT KEY TOKEN FILE LOG    prints its port; each request becomes a line of LOG

FILE has the instances, {"instances": [...], "vpcs": [...]}, and is read for each request. "busy": N in it refuses the next N requests with 429.
"""
import http.server
import json
import re
import ssl
import sys

address, cert, key, token, state_file, log_file = sys.argv[1:]
balancers = {}
ids = iter(range(1000, 100000))
ranges = {}  # Of interfaces in the VPC, by the id of their instance.
busy = {"seen": 0}


class Refusal(Exception):
    def __init__(self, status, reason, field=None):
        self.status = status
        self.body = {"errors": [{"reason": reason, **({"field": field} if field else {})}]}


def need(body, name, kind):
    if not isinstance(body.get(name), kind):
        raise Refusal(400, f"{name} is required", name)
    return body[name]


def make_config(body):
    port = need(body, "port", int)
    if not 1 <= port <= 65535:
        raise Refusal(400, "Must be 1-65535", "port")
    if body.get("protocol", "http") not in ("http", "https", "tcp", "udp"):
        raise Refusal(400, "Must be one of http, https, tcp, udp", "protocol")
    for node in body.get("nodes", []):
        if not re.fullmatch(r"192\.168\.\d+\.\d+:\d+", need(node, "address", str)):
            raise Refusal(400, "Must be a private IPv4 address with a port", "nodes")
        if not re.fullmatch(r"[A-Za-z0-9._-]{3,32}", need(node, "label", str)):
            raise Refusal(400, "Length must be 3-32 characters", "nodes")
    return {**body, "id": next(ids), "nodes": [{"id": next(ids), **node} for node in body.get("nodes", [])]}


def pages(items, query):
    """Pages have at least 25 items; two, so that tests need fewer."""
    number = int(query.get("page", 1))
    if not 25 <= int(query.get("page_size", 100)) <= 500:
        raise Refusal(400, "Must be 25-500", "page_size")
    size = 2
    return {"data": items[(number - 1) * size:number * size], "page": number, "pages": max(1, -(-len(items) // size)), "results": len(items)}


def vpc_ips(vpc, instance):
    """Config and interface of an instance have its id."""
    item = {"vpc_id": vpc, "subnet_id": 1, "linode_id": instance, "config_id": instance, "interface_id": instance, "active": True}
    return [{**item, "address": f"10.0.0.{instance}", "address_range": None}] + [
        {**item, "address": None, "address_range": r} for r in ranges.get(instance, [])]


def respond(method, path, query, wanted, body, state):
    if path == "/linode/instances" and method == "GET":
        return pages(state["instances"], query)
    if path == "/vpcs" and method == "GET":
        return pages(state.get("vpcs", []), query)
    if re.fullmatch(r"/vpcs/\d+/ips", path) and method == "GET":
        return pages([ip for i in state["instances"] for ip in vpc_ips(int(path.split("/")[2]), i["id"])], query)
    put = re.fullmatch(r"/linode/instances/(\d+)/configs/\1/interfaces/\1", path)
    if put and method == "PUT":
        taken = {r for i, list in ranges.items() if i != int(put[1]) for r in list}
        if taken & set(need(body, "ip_ranges", list)):
            raise Refusal(400, "Must not overlap with another interface", "ip_ranges")
        ranges[int(put[1])] = body["ip_ranges"]
        return {"id": int(put[1]), "purpose": "vpc", "ip_ranges": body["ip_ranges"]}
    if path == "/nodebalancers" and method == "GET":
        return pages([b for b in balancers.values() if all(b.get(k) == v for k, v in wanted.items())], query)
    if path == "/nodebalancers" and method == "POST":
        need(body, "region", str)
        if any(b["label"] == body.get("label") for b in balancers.values()):
            raise Refusal(400, "Label must be unique", "label")
        number = next(ids)
        balancers[number] = {"id": number, "label": body["label"], "region": body["region"], "ipv4": "192.0.2.%d" % (number % 250),
                             "client_conn_throttle": body.get("client_conn_throttle", 0), "hostname": f"nb-{number}.example", "configs": [make_config(c) for c in body.get("configs", [])]}
        return balancers[number]
    words = path.strip("/").split("/")
    found = balancers.get(int(words[1])) if len(words) > 1 and words[0] == "nodebalancers" else None
    if found is None:
        raise Refusal(404, "Not found")
    if len(words) == 2 and method == "DELETE":
        del balancers[found["id"]]
        return {}
    if len(words) == 2 and method == "PUT":
        found["client_conn_throttle"] = need(body, "client_conn_throttle", int)
        return found
    if words[2:] == ["configs"] and method == "GET":
        return pages([{k: v for k, v in c.items() if k != "nodes"} for c in found["configs"]], query)
    if words[2:] == ["configs"] and method == "POST":
        found["configs"].append(make_config(body))
        return found["configs"][-1]
    config = next((c for c in found["configs"] if len(words) > 3 and c["id"] == int(words[3])), None)
    if config is None:
        raise Refusal(404, "Not found")
    if len(words) == 4 and method == "DELETE":
        found["configs"].remove(config)
        return {}
    if words[4:] == ["nodes"] and method == "GET":
        return pages(config["nodes"], query)
    if words[4:] == ["rebuild"] and method == "POST":
        config.update(make_config(body), id=config["id"])
        return config
    raise Refusal(404, "Not found")


class Server(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self):
        path, _, text = self.path.partition("?")
        query = dict(q.split("=") for q in text.split("&") if q)
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        headers = {}
        with open(state_file) as f:
            state = json.load(f)
        try:
            if self.headers["Authorization"] != "Bearer " + token:
                raise Refusal(401, "Invalid Token")
            if busy["seen"] < state.get("busy", 0):
                busy["seen"] += 1
                headers["Retry-After"] = "2"
                raise Refusal(429, "Too many requests")
            if not path.startswith("/v4/"):
                raise Refusal(404, "Not found")
            status, result = 200, respond(self.command, path[3:], query, json.loads(self.headers.get("X-Filter", "{}")), body, state)
        except Refusal as e:
            status, result = e.status, e.body
        with open(log_file, "a") as f:
            print(status, self.command, path, json.dumps(body), file=f)
        data = json.dumps(result).encode()
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_PUT = do_DELETE = answer

    def log_message(self, *a):
        pass


server = http.server.ThreadingHTTPServer((address, 0), Server)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(cert, key)
server.socket = context.wrap_socket(server.socket, server_side=True)
print(server.server_address[1], flush=True)
server.serve_forever()
