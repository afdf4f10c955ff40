# SPDX-License-Identifier: Apache-2.0
# Uses the dashboard by keyboard, and presses Tab through every page.
#
#   dashboard_keyboard.py URL
#
# The cluster of KUBECONFIG has the objects of tests/e2e/data/dashboard.yaml.
import pathlib
import sys

from selenium import webdriver
from selenium.webdriver.common.keys import Keys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from dashboard_page import check_soon, find, kubectl, open_page, reload, show, texts  # noqa: E402
from script import check, check_equal, check_problem, exit_status  # noqa: E402

WEB, POD = "#/object/apps/v1/deployments/default/web", "#/object//v1/pods/shop/unready"
# Name, address, and what is there when the page is complete.
PAGES = [("search", "#/search?q=login", "td a"), ("overview", "#/", ".figure"), ("all", "#/all", ".columns a"),
         ("list", "#/list//v1/pods", "td a"), ("create", "#/create//v1/configmaps", ".yaml"),
         ("history", "#/timeline", ".timeline summary"), ("workload", WEB, ".facts"), ("pod", POD, ".facts"),
         ("node", "#/object//v1/nodes/-/agent-1", ".chart"), ("secret", "#/object//v1/secrets/shop/login", "dd button"),
         ("config_map", "#/object//v1/configmaps/shop/settings", ".data"), ("yaml", f"{WEB}/yaml", ".yaml"),
         ("events", f"{POD}/events", ".lines"), ("logs", f"{POD}/logs", ".log"),
         ("terminal", f"{POD}/terminal", ".cursor"), ("changes", f"{WEB}/history", ".timeline summary")]

# Runs before the page's scripts. Notes what listens to a pointer, and what has shown that it has the focus.
OBSERVER = """
    const listen = EventTarget.prototype.addEventListener;
    window.pointed = new WeakSet();
    window.reached = new Set();
    EventTarget.prototype.addEventListener = function (type, ...rest) {
        if (this && /click|^pointer|^mouse|^touch/.test(type)) pointed.add(this);
        return listen.call(this ?? window, type, ...rest);
    };
    addEventListener("focusin", ({ target }) => {
        const shown = target.closest(".terminal-frame")?.querySelector(".terminal") ?? target;
        if (getComputedStyle(shown).outlineStyle !== "none") reached.add(target).add(shown);
    });"""
BEGIN_WALK = """
    const top = document.querySelector("dialog") ?? document.body;
    const hasHand = (e) => getComputedStyle(e).cursor === "pointer";
    const controls = "a[href], button, input, select, textarea, summary";
    window.wanted = [...top.querySelectorAll("*")].filter((e) => e.checkVisibility() && !e.disabled &&
        (e.matches(controls) || pointed.has(e) || e.onclick || (hasHand(e) && !hasHand(e.parentElement))));
    document.activeElement.blur();
    reached.clear();
    wanted[0].focus({ focusVisible: true });
    return wanted.length + top.querySelectorAll("[tabindex='0']").length;"""


def press(keys):
    webdriver.ActionChains(browser, duration=0).send_keys(keys).perform()


def press_with(modifier, key):
    webdriver.ActionChains(browser).key_down(modifier).send_keys(key).key_up(modifier).perform()


def unreachable():
    """The clickable elements that Tab does not reach with a visible focus. A redraw may replace them on the way."""
    for _ in range(5):
        press(Keys.TAB * browser.execute_script(BEGIN_WALK))
        missed = browser.execute_script("return wanted.filter((e) => !reached.has(e)).map((e) => e.outerHTML)")
        if not missed or browser.execute_script("return wanted.every((e) => e.isConnected)"):
            break
    return missed


def visit(name, address, selector):
    browser.execute_script("document.querySelector('main').replaceChildren()")
    show(address)
    check_soon(f"{name}.is_shown", lambda: find(f"main {selector}") and not find(".loading"))


def login():
    check_soon("login.names_the_command", lambda: find(".login", "tripod dashboard login"))
    check_problem("tab.login", unreachable())
    find(".login textarea").send_keys(kubectl("create", "token", "default") + Keys.ENTER)
    check_soon("login.by_enter", lambda: find(".menu"))


def pages():
    for name, address, selector in PAGES:
        visit(name, address, selector)
        check_problem(f"tab.{name}", unreachable())
    browser.execute_script("""const planted = document.querySelector("h1").appendChild(document.createElement("b"));
        planted.addEventListener("click", () => {})""")
    check_equal("tab.would_miss_a_control_for_the_mouse", unreachable(), ["<b></b>"])


def dialog(name):
    """Enter opens it from the element with the focus."""
    opener = texts(":focus")
    press(Keys.ENTER)
    check_soon(f"dialog.{name}.opens", lambda: find("dialog :focus"))
    check_problem(f"dialog.{name}.tab", unreachable())
    inside = []
    for _ in range(4):
        press_with(Keys.SHIFT, Keys.TAB)
        inside.append(bool(find("dialog :focus")))
    check(f"dialog.{name}.keeps_the_focus", all(inside), inside)
    press(Keys.ESCAPE)
    check_soon(f"dialog.{name}.returns_the_focus", lambda: not find("dialog") and texts(":focus") == opener, 10)


def focus(selector, text=""):
    browser.execute_script("arguments[0].focus()", find(selector, text))


def dialogs():
    find(".timeline summary").send_keys(Keys.ENTER)
    check_soon("history.opens_a_change", lambda: find(".timeline details[open] button"))
    focus(".timeline details[open] button")
    dialog("undo")
    for name in ("Scale", "Restart", "Delete"):
        focus(".buttons button", name)
        dialog(name.lower())
    find(".tabs a", "YAML").send_keys(Keys.ENTER)
    check_soon("tabs.keep_the_focus", lambda: find(".yaml").get_property("value") and texts(":focus") == ["YAML"])
    find(".yaml").send_keys(Keys.CONTROL + Keys.HOME + Keys.NULL + Keys.ARROW_DOWN * 3 + "  finalizers: [a.test/b]\n")
    press(Keys.BACKSPACE * 2)
    press_with(Keys.SHIFT, Keys.TAB)
    press_with(Keys.SHIFT, Keys.TAB)
    dialog("review")
    focus(".yaml")
    press_with(Keys.CONTROL, "s")
    check_soon("editor.reviews_by_key", lambda: find(".review :focus"))
    press(Keys.ENTER)
    check_soon("editor.applies_by_key", lambda: find("p", "Applied.") and find(".yaml:focus"))
    visit("drain", "#/object//v1/nodes/-/agent-1", ".chart")
    focus(".buttons button", "Drain")
    dialog("drain")


def controls():
    check_soon("chart.tells_values",
               lambda: find(".chart svg").send_keys(Keys.ARROW_RIGHT) or find("output", " at "), 90)
    visit("values", "#/object//v1/secrets/shop/login", "dd button")
    find("dd button").send_keys(Keys.ENTER)
    check_soon("button.keeps_the_focus_with_another_text", lambda: texts(":focus") == ["Hide"], 10)
    browser.execute_script("""window.realFetch = fetch;
        const held = new Promise((resolve) => { window.release = resolve; });
        window.fetch = (...request) => held.then(() => realFetch(...request))""")
    find(".menu a", "Services").send_keys(Keys.ENTER)
    check_soon("loading.is_shown", lambda: find("main .loading", "Loading"))
    show("#/")
    check_soon("loading.is_shown_in_the_overview", lambda: "Loading" in browser.execute_script(
        "return getComputedStyle(document.querySelector('.tab'), '::before').content"))
    show("#/list//v1/services")
    browser.execute_script("window.fetch = realFetch; release()")
    check_soon("loading.ends", lambda: find("td a", "shop") and not find(".loading"))


def terminal():
    visit("shell", f"{POD}/terminal", ".cursor")
    check_soon("terminal.tells_the_way_out", lambda: find(".terminal", "#") and find("p", "Shift+Tab leaves"))
    press("echo ")
    browser.execute_cdp_cmd("Input.imeSetComposition", {"text": "ni", "selectionStart": 2, "selectionEnd": 2})
    browser.execute_cdp_cmd("Input.insertText", {"text": "你"})
    browser.execute_cdp_cmd("Input.insertText", {"text": "é"})
    press(" | od -An -tx1" + Keys.ENTER)
    check_soon("terminal.takes_text_of_input_methods_once", lambda: find(".terminal", "\n e4 bd a0 c3 a9 0a"), 15)
    press("echo /pro" + Keys.TAB + Keys.ENTER)
    check_soon("terminal.keeps_tab", lambda: find(".terminal", "\n/proc/"), 15)
    press_with(Keys.SHIFT, Keys.TAB)
    check_equal("terminal.can_be_left", texts(":focus"), ["Reconnect"])


def phone():
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                            {"width": 390, "height": 844, "deviceScaleFactor": 1, "mobile": False})
    visit("phone", "#/list//v1/services", "td a")
    find(".menu summary").send_keys(Keys.ENTER)
    check_problem("tab.phone", unreachable())
    find(".menu details[open] a").send_keys(Keys.ESCAPE)
    check("phone.escape_closes_the_menu", not find(".menu details[open]") and find(".menu summary:focus"))


kubectl("create", "deployment", "web", "--image=busybox", "--replicas=0")
kubectl("wait", "-n", "shop", "--for=jsonpath={.status.phase}=Running", "pod/unready", "--timeout=120s")
with open_page(sys.argv[1]) as (browser, _):
    browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": f"{{{OBSERVER}}}"})
    # Tab behind the last control must not take the focus from the page for good.
    browser.execute_cdp_cmd("Emulation.setFocusEmulationEnabled", {"enabled": True})
    reload()
    for part in (login, pages, dialogs, controls, terminal, phone):
        part()
sys.exit(exit_status())
