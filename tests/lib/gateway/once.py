# SPDX-License-Identifier: Apache-2.0
"""once.py DIRECTORY BACKENDS NODE CLIENTS PROXY...: counts how often the servers of failing_pods.py get each POST.

A POST that succeeds precedes each, since clients and proxies repeat requests only on connections that were used before.
Each case has a host of its own, and so a connection. A client returns the status, or 0 for an incomplete response.
"""
import concurrent.futures
import itertools
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))
import failing_pods as pods
import script

directory, backends, node, clients, *proxies = sys.argv[1:]
PEER_PORTS = {"nginx": 7000, "traefik": 8000}  # Added to 80 and 443.
SIZES = (1, 300_000)
numbers = itertools.count()


def warm_up(url):
    return url.rsplit("/", 3)[0] + "/"


def run_each(command, urls, size):
    def run(url):
        return int(subprocess.run(command(url), input=bytes(size), capture_output=True, check=False).stdout.split()[-1])

    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        return list(pool.map(run, urls))


def curl(urls, size):
    options = ["-sk", "-m", "30", "--connect-to", f"::{node}:", "--data-binary", "@-", "-w", " %{http_code}%{onerror} 0"]
    return run_each(lambda url: ["curl", *options, warm_up(url), url], urls, size)


def go(urls, size):
    return run_each(lambda url: [f"{directory}/post", node, str(size), warm_up(url), url], urls, size)


def open_browser():
    from selenium import webdriver

    options = webdriver.ChromeOptions()
    options.binary_location = "/usr/bin/chromium"
    for argument in ("--headless=new", "--ignore-certificate-errors", "--disable-dev-shm-usage", "--disable-web-security",
                     "--disable-background-networking", f"--user-data-dir={directory}/profile", "--no-proxy-server",
                     f"--host-resolver-rules=MAP *.example {node}, MAP *.* ~NOTFOUND"):
        options.add_argument(argument)
    if os.geteuid() == 0:
        options.add_argument("--no-sandbox")
    driver = webdriver.Chrome(service=webdriver.chrome.service.Service("/usr/bin/chromedriver"), options=options)
    driver.set_script_timeout(120)
    driver.get("http://page.ingress.example/")
    return driver


def chromium(urls, size):
    return browser.execute_script("""
        const [urls, size] = arguments;
        const post = url => fetch(url, {method: "POST", body: "x".repeat(size)}).then(r => r.text().then(() => r.status)).catch(() => 0);
        return Promise.all(urls.map(url => post(new URL("/", url)).then(() => post(url))));""", urls, size)


def try_all(proxy, client, scheme, size):
    """Returns the status for each path."""
    port = PEER_PORTS.get(proxy, 0) + {"http": 80, "https": 443}[scheme]
    points, ends = (pods.HTTP2_POINTS, pods.HTTP2_ENDS) if proxy == "h2c" else (pods.HTTP1_POINTS, pods.HTTP1_ENDS)
    paths = [f"/{point}/{end}/{next(numbers):06}" for end in reversed(ends) for point in points]
    return dict(zip(paths, client([f"{scheme}://n{path[-6:]}.{proxy}.example:{port}{path}" for path in paths], size)))


def judge(proxy, client, scheme):
    name = f"{proxy}.{client.__name__}_{scheme}"
    small, large = (try_all(proxy, client, scheme, size) for size in SIZES)
    statuses = small | large
    repeated = {path: pods.executions[path] for path in statuses if pods.executions[path] > 1}
    if proxy in PEER_PORTS:
        print(f"  {name}: {len(repeated)} of {len(statuses)} requests ran again", *sorted({path[:-7] for path in repeated}))
        return
    script.check_equal(f"{name}_runs_nothing_twice", repeated, {})
    # With HTTP/2, a request may get the connection that another has just broken.
    missing = [path for path in small if pods.executions[path] == 0]
    script.check(f"{name}_reaches_the_pod", len(missing) <= (len(small) // 2 if proxy == "h2c" else 0), missing)
    lost = {path: status for path, status in small.items() if path.startswith("/body/")}
    script.check(f"{name}_gets_a_status", set(lost.values()) <= {502, 504}, lost)


def try_closing_pod(proxy):
    urls = [f"{scheme}://a.{proxy}.example/first-request-only" for scheme in ("http", "https") for _ in range(3)]
    answer = subprocess.run(["curl", "-sk", "--connect-to", f"::{node}:", "-d", "x", *urls], capture_output=True, check=False)
    script.check_equal(f"{proxy}.post_meets_no_closing_connection", answer.stdout, b"ok" * len(urls))


pods.start(backends, 8021, pods.Http1)
pods.start(backends, 8022, pods.Http2)
for proxy in proxies:
    url = f"https://a.{proxy}.example:{PEER_PORTS.get(proxy, 0) + 443}/a/b/c"
    script.check(f"{proxy}.is_served", script.until_ok(20, lambda: curl([url], 1) == [200]))
    if proxy in ("ingress", "route"):
        try_closing_pod(proxy)
browser = open_browser() if "chromium" in clients else None
try:
    for case in itertools.product(proxies, [c for c in (curl, go, chromium) if c.__name__ in clients], ("http", "https")):
        judge(*case)
finally:
    if browser:
        browser.quit()
sys.exit(script.exit_status())
