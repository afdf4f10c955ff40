# SPDX-License-Identifier: Apache-2.0
# A login at oidc-provider with the dashboard's button, in headless Chromium; then kubectl with the same token.
import subprocess
import sys

import login_lab as lab
from login_lab import MASTER, becomes, check
from selenium import webdriver
from selenium.webdriver.chrome.service import Service

URL = f"https://{MASTER}:9443"  # Chromium keeps a page from reaching loopback.
PAGE = f"https://{MASTER}:6443/ui/"
PROVIDER = """
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
const { default: Provider } = await import(`${process.env.OIDC_PROVIDER}/lib/index.js`);
const [, url, page] = process.argv;
const provider = new Provider(url, {
    clients: [{ client_id: "kube", token_endpoint_auth_method: "none", redirect_uris: [page] }],
    clientBasedCORS: (context, origin) => origin === new URL(page).origin,
    claims: { email: ["email", "email_verified"] },
    conformIdTokenClaims: false,
    findAccount: (context, sub) => ({ accountId: sub, claims: () => ({ sub, email: `${sub}@example.org`, email_verified: true }) }),
});
createServer({ key: readFileSync("lab.key"), cert: readFileSync("lab.crt") }, provider.callback()).listen(new URL(url).port, new URL(url).hostname, () => console.log("listening"));
"""


def use_page(browser):
    def find(path):
        return (browser.find_elements("xpath", path) or sys.exit(f"FAIL button: no {path} in {browser.find_element('tag name', 'body').text!r}"))[0]

    def shows(name, text):
        becomes(name, lambda: text in browser.page_source, True)

    browser.implicitly_wait(30)
    browser.get(PAGE + "?code=a&state=b")
    shows("button.refuses_a_foreign_login", "not started in this tab")
    find("//button[starts-with(., 'Log in with')]").click()
    find("//a[contains(., 'Cancel')]").click()
    shows("button.shows_a_refusal", "The provider refuses")
    find("//button[starts-with(., 'Log in with')]").click()
    find("//input[@name='login']").send_keys("anna")
    find("//input[@name='password']").send_keys("any\n")
    find("//button[.='Continue']").click()
    shows("button.logs_in", "oidc:anna@example.org")
    check("button.leaves_no_code_in_the_address", "code=" in browser.current_url, False)
    return browser.execute_script("return sessionStorage.getItem('token')")


lab.configure("authentication", lab.configuration("Authentication", jwt=[
    {"issuer": {"url": URL, "audiences": ["kube"], "certificateAuthority": lab.CA}, "claimMappings": {"username": {"claim": "email", "prefix": "oidc:"}}}]))
lab.configure("dashboard-login", {"issuer": URL, "clientID": "kube"})
options = webdriver.ChromeOptions()
options.binary_location = "/usr/bin/chromium"
# The browser resolves no names, so that it reaches nothing else.
for argument in ("--headless=new", "--no-sandbox", "--ignore-certificate-errors", "--disable-dev-shm-usage", f"--user-data-dir={lab.DIR}/browser", "--no-proxy-server",
                 f"--host-resolver-rules=MAP *.* ~NOTFOUND, EXCLUDE {MASTER}"):
    options.add_argument(argument)
with subprocess.Popen(["node", "--input-type=module", "-e", PROVIDER, URL, PAGE], stdout=subprocess.PIPE, text=True) as provider:
    try:
        check("provider.starts", "listening\n" in provider.stdout, True)
        with webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options) as chromium:
            bearer = use_page(chromium)
    finally:
        provider.kill()
check("kubectl.works_while_the_provider_is_down", lab.kubectl(bearer, "auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"), "oidc:anna@example.org")
check("kubectl.has_no_rights_by_itself", "Forbidden" in lab.kubectl(bearer, "get", "pods"), True)
sys.exit(bool(lab.failures))
