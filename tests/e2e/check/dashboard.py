# SPDX-License-Identifier: Apache-2.0
# Uses the page at /ui/ in headless Chromium; prints one PASS or FAIL line for each check.
#
#   dashboard.py URL TOKEN POD DEPLOYMENT KILL
#
# POD and DEPLOYMENT are in the namespace default. KILL is a shell command that ends the master at URL.
import subprocess
import sys
import tempfile
import time

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

url, token, pod, deployment, kill = sys.argv[1:]
failed = False


def find(selector, text=""):
    return next((e for e in browser.find_elements(By.CSS_SELECTOR, selector) if text in e.text), None)


def check(name, condition, seconds=20):
    """Passes when the condition holds within this time."""
    global failed
    end = time.monotonic() + seconds
    why = "not true"
    while time.monotonic() < end:
        try:
            if condition():
                print(f"PASS {name}", flush=True)
                return
        except (WebDriverException, AttributeError) as e:
            why = str(e).splitlines()[0]
        time.sleep(0.2)
    failed = True
    print(f"FAIL {name}: {why}; the page: {browser.find_element(By.TAG_NAME, 'body').text[:300]!r}", flush=True)


def show(address):
    browser.execute_script("location.hash = arguments[0]", address)


def click(selector, text=""):
    find(selector, text).click()
    return True


def apply_edit(old, new):
    browser.execute_script("const t = document.querySelector('.yaml'); t.value = t.value.replace(arguments[0], arguments[1]); t.dispatchEvent(new Event('input'))", old, new)
    click("button.primary", "Apply")


options = webdriver.ChromeOptions()
options.binary_location = "/usr/bin/chromium"
with tempfile.TemporaryDirectory() as profile:
    for argument in ("--headless=new", "--no-sandbox", "--ignore-certificate-errors", "--disable-dev-shm-usage", "--window-size=1300,900", f"--user-data-dir={profile}"):
        options.add_argument(argument)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    browser = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
    try:
        browser.get(f"{url}/ui/")
        check("login.is_asked_for", lambda: find(".login textarea"))
        find(".login textarea").send_keys("nonsense")
        click(".login button")
        check("login.wrong_token_is_refused", lambda: find(".login", "do not accept this token"))
        find(".login textarea").clear()
        find(".login textarea").send_keys(token)
        click(".login button")
        check("overview.shows_three_masters", lambda: len(browser.find_elements(By.CSS_SELECTOR, ".master")) == 3)
        check("overview.shows_usage", lambda: find(".chart svg path.line"), 40)

        show("#/all")
        check("all.lists_resources_by_group", lambda: find(".columns article", "apps\nControllerRevision"))
        show("#/list//v1/pods")
        check("list.shows_the_pod", lambda: find("td a", pod))
        find(".filter").send_keys("no such pod")
        check("list.filters", lambda: not find("td a", pod))
        show(f"#/object//v1/pods/default/{pod}/logs")
        check("logs.are_followed", lambda: find(".log", "line 3"))
        show(f"#/object//v1/pods/default/{pod}/terminal")
        check("terminal.shows_a_prompt", lambda: find(".terminal", "#"))
        find(".terminal").send_keys("echo $((6 * 7))-$(tty | cut -c1-8)" + Keys.ENTER)
        check("terminal.runs_commands", lambda: find(".terminal", "42-/dev/pts"))
        find(".terminal").send_keys("printf '\\033[2J\\033[3;5Hx\\033[31my\\033[0m'" + Keys.ENTER)
        check("terminal.understands_control_sequences", lambda: find(".terminal", "    xy") and find(".terminal .t-fg-1", "y"))

        show(f"#/object/apps/v1/deployments/default/{deployment}/summary")
        check("scale.has_a_dialog", lambda: click(".buttons button", "Scale"))
        number = find("dialog input")
        number.clear()
        number.send_keys("2")
        click("dialog button.primary")
        check("scale.changes_the_replicas", lambda: find("dd", "2 of 2 ready"), 40)
        show(f"#/object/apps/v1/deployments/default/{deployment}/yaml")
        check("yaml.is_shown", lambda: "kind: Deployment" in find(".yaml").get_property("value"))
        check("yaml.hides_managed_fields", lambda: "managedFields" not in find(".yaml").get_property("value"))
        apply_edit("replicas: 2", "replica: 3")
        check("yaml.unknown_field_is_refused", lambda: find(".bad-text", 'unknown field "spec.replica"'))
        apply_edit("  replica: 3", "     replicas: 3")
        check("yaml.syntax_error_is_explained", lambda: find(".bad-text", "line"))
        apply_edit("     replicas: 3", "  replicas: 1")
        check("yaml.is_applied", lambda: find("p", "Applied."))

        show("#/")
        check("failover.begins_on_the_overview", lambda: find(".master"))
        browser.execute_script("window.sameDocument = true")
        subprocess.run(kill, shell=True, check=True)
        check("failover.page_continues", lambda: find(".master .chip", "down") and browser.execute_script("return window.sameDocument"), 30)
        show("#/list//v1/pods")
        check("failover.other_pages_load", lambda: find("td a", pod))
        errors = [e["message"] for e in browser.get_log("browser") if "Content Security Policy" in e["message"] or "Uncaught" in e["message"]]
        check("page.has_no_errors", lambda: not errors, 0.1)
        print("".join(f"  {e}\n" for e in errors), end="")
    finally:
        browser.quit()
sys.exit(failed)
