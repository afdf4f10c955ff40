# SPDX-License-Identifier: Apache-2.0
"""The page at /ui/ in headless Chromium. With SCREENSHOTS=DIRECTORY each check leaves a picture there."""
import contextlib
import os
import subprocess
import tempfile
import time

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

import script

browser = None  # While open_page lasts.
messages: list[str] = []  # Of the browser's console.


def read_console():
    new = [entry["message"] for entry in browser.get_log("browser")]
    messages.extend(new)
    return new


def reload_if_interrupted():
    """Chromium ends all requests when an address of the machine changes, as it does just after a lab's start."""
    for _ in range(5):
        if not any("ERR_NETWORK_CHANGED" in message for message in read_console()):
            return
        browser.refresh()


def reload():
    browser.refresh()
    reload_if_interrupted()


@contextlib.contextmanager
def open_page(url):
    """Yields the browser and its directory for downloads. Checks at the end that no script has failed."""
    global browser
    options = webdriver.ChromeOptions()
    options.binary_location = "/usr/bin/chromium"
    network = url.split("/")[2].rsplit(".", 1)[0]
    with tempfile.TemporaryDirectory() as profile:
        # The browser resolves no names, so that its own services reach nothing.
        for argument in ("--headless=new", "--no-sandbox", "--ignore-certificate-errors", "--disable-dev-shm-usage",
                         "--window-size=1300,900", f"--user-data-dir={profile}", "--no-proxy-server",
                         f"--host-resolver-rules=MAP *.* ~NOTFOUND, EXCLUDE {network}.*"):
            options.add_argument(argument)
        options.add_experimental_option("prefs", {"download.default_directory": profile})
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        browser = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
        try:
            browser.set_script_timeout(300)
            browser.get(f"{url}/ui/")
            reload_if_interrupted()
            yield browser, profile
            read_console()
            errors = [m for m in messages if "Content Security Policy" in m or "Uncaught" in m]
            script.check("page.has_no_errors", not errors, errors)
        except Exception:
            print(*read_console()[-10:], sep="\n")
            raise
        finally:
            browser.quit()


def find(selector, text=""):
    # In one script: between two calls of the driver, the page may replace the elements.
    return browser.execute_script(r"""return [...document.querySelectorAll(arguments[0])].find((e) => arguments[1] === "" ||
        (e.checkVisibility() && e.innerText.replace(/\t/g, " ").replace(/\n+/g, "\n").includes(arguments[1])))""", selector, text)


def check_soon(name, condition, seconds=40):
    """Passes when the condition holds within this time."""
    end = time.monotonic() + seconds
    why = "not true"
    while time.monotonic() < end:
        try:
            if condition():
                script.check(name, True)
                if "SCREENSHOTS" in os.environ:
                    browser.save_screenshot(f"{os.environ['SCREENSHOTS']}/{name}.png")
                return
        except (WebDriverException, AttributeError) as e:
            why = str(e).splitlines()[0]
        time.sleep(0.2)
    script.check(name, False, f"{why}; the page: {browser.find_element(By.TAG_NAME, 'body').text[:600]!r}")


def show(address):
    browser.execute_script("location.hash = arguments[0]", address)


def click(selector, text=""):
    find(selector, text).click()
    return True


def texts(selector):
    return browser.execute_script("return [...document.querySelectorAll(arguments[0])].filter((e) => e.checkVisibility()).map((e) => e.textContent)", selector)


def kubectl(*arguments, text=None):
    return subprocess.run(["kubectl-1.36", *arguments], input=text, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def submit_edit(old, new):
    browser.execute_script("const t = document.querySelector('.yaml'); t.value = t.value.replace(arguments[0], arguments[1]); t.dispatchEvent(new Event('input'))", old, new)
    click(".bar button.primary")


def call(module, expression, argument):
    """Evaluates the expression with the page's module as m and the argument as x."""
    return browser.execute_script(f"const x = arguments[0]; return import('/ui/{module}.js').then((m) => {expression})", argument)


def enter(selector, text):
    find(selector).send_keys(Keys.CONTROL + "a" + Keys.NULL + text + Keys.ENTER)


def log_in(token):
    find(".login textarea").clear()
    find(".login textarea").send_keys(token)
    click(".login button")
