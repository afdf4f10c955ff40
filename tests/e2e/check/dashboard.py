# SPDX-License-Identifier: Apache-2.0
# Uses the page at /ui/ in headless Chromium; prints one PASS or FAIL line for each check.
#
#   dashboard.py URL POD KILL
#
# The cluster of KUBECONFIG has the objects of tests/e2e/data/dashboard{,-volumes}.yaml and a stopped upgrade.
# POD belongs to the Deployment default/web and prints a numbered line each second.
# KILL is a shell command that ends the master at URL. With SCREENSHOTS=DIRECTORY each check leaves a picture there.
import json
import os
import pathlib
import subprocess
import sys

from selenium import webdriver
from selenium.webdriver.common.keys import Keys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from dashboard_page import (call, check_soon, click, enter, find, kubectl, log_in, open_page, show,  # noqa: E402
                            submit_edit, texts)
from script import exit_status  # noqa: E402

url, pod, kill = sys.argv[1:]


def change_user(name, namespace, account):
    show("#/")
    click(".menu button[title='Log out']")
    check_soon(f"{name}.logs_in", lambda: find(".login textarea"))
    log_in(kubectl("create", "token", account, "-n", namespace))


def overview():
    check_soon("login.is_asked_for", lambda: find(".login textarea"))
    log_in("nonsense")
    check_soon("login.wrong_token_is_refused", lambda: find(".login", "do not accept this token"))
    log_in(kubectl("create", "token", "default"))
    check_soon("overview.shows_three_masters", lambda: len(texts(".master")) == 3)
    check_soon("overview.shows_usage", lambda: find(".chart svg path.line"), 90)
    check_soon("overview.shows_the_findings", lambda: find(".finding", "shop/lacks-a-secret (logs): a container cannot be started"))
    check_soon("overview.probes_on_request", lambda: click("button", "Examine now"))
    check_soon("overview.probes_end", lambda: find("button:enabled", "Examine now"))
    check_soon("overview.findings_lead_to_logs", lambda: find(".finding a[href$='/pods/shop/lacks-a-secret/logs']"))
    check_soon("overview.warnings_lead_to_their_objects", lambda: find(".lines a[href$='/pods/shop/lacks-a-secret']") and find(".lines li", " in shop: "))
    check_soon("overview.explains_volumes", lambda: find(".figure", "0 of 1 healthy") and find("p", "has a current copy"))
    check_soon("overview.shows_backups_of_volumes", lambda: find("p", "default/orders Failing no backup yet") and find(".card", "Backups of volumes\n0 of 1"))
    check_soon("overview.says_what_would_be_lost", lambda: find("p", "shop/archive with a machine agent-1: everything") and find("p", "backup: none"))
    check_soon("overview.shows_moves", lambda: find("p", "default/orders filling") and find("p", "tripod volumes move orders"))
    check_soon("overview.counts_repeated_elections", lambda: any(int(t.split()[0]) > 3000 for t in texts(".figure") if "in the last" in t))


def lists():
    check_soon("menu.has_roles", lambda: "RoleBindings" in texts(".menu a"))
    show("#/all")
    check_soon("all.lists_resources_by_group", lambda: find(".columns article", "apps\nControllerRevision"))
    show("#/list//v1/pods")
    check_soon("list.shows_node_and_usage", lambda: find("td a", pod) and find("td a", "agent-1") and find("td[data-name=Memory]", "iB"))
    check_soon("list.marks_failures", lambda: find(".chip.bad", "Init:") and find(".chip.bad", "CreateContainerConfigError") and find(".chip.warn", "Running"))
    find(".filter").send_keys("no such pod")
    check_soon("list.filters", lambda: not find("td a", pod))
    find("input[list]").send_keys("shop" + Keys.ENTER)
    check_soon("namespace.is_chosen", lambda: find("td a", "unready") and not find("th", "Namespace"))
    click(".menu a", "Services")
    check_soon("namespace.stays", lambda: texts("td[data-name=Name]") == ["shop"])
    show("#/list//v1/events")

    def newest_first():
        times = browser.execute_script("return [...document.querySelectorAll('td time')].map((t) => Date.parse(t.dateTime))")
        return len(set(times)) > 1 and times == sorted(times, reverse=True) and find("td a", "Pod crashes")
    check_soon("events.newest_first_with_links", newest_first)
    find("input[list]").send_keys(Keys.CONTROL + "a" + Keys.NULL + Keys.DELETE + Keys.ENTER)
    check_soon("namespace.is_cleared", lambda: find("th", "Namespace"))

    kubectl("apply", "-f", "-", text="""---
        {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: kites.example.test},
        spec: {group: example.test, scope: Namespaced, names: {plural: kites, kind: Kite},
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}""")
    kubectl("wait", "--for=jsonpath={.status.acceptedNames.kind}=Kite", "crd/kites.example.test")  # The next one fails without conditions.
    kubectl("wait", "--for=condition=Established", "crd/kites.example.test")
    show("#/list/example.test/v1/kites")
    check_soon("create.is_offered_for_a_new_resource", lambda: find("h1", "Kite") and click(".bar button", "Create"))
    check_soon("create.begins_with_the_kind", lambda: "kind: Kite" in find(".yaml").get_property("value"))
    submit_edit("name: \n", "name: red\n")
    check_soon("create.shows_the_object", lambda: find("h1", "Kite red") and find("dd", "default"))


def summaries():
    for name, address, *wanted in (
            ("last_exit_code", "/v1/pods/shop/crashes", "exit code 7", "Warnings"),
            ("waiting_message", "/v1/pods/shop/lacks-a-secret", 'secret "nowhere" not found'),
            ("config_map_data", "/v1/configmaps/shop/settings", "turquoise"),
            ("ports_and_endpoints", "/v1/services/shop/shop", "8080", "not ready", "unready"),
            ("ingress_rules", "networking.k8s.io/v1/ingresses/shop/shop", "/cart (Prefix)", "shop:http"),
            ("images_and_pods", "apps/v1/deployments/default/web", "busybox", pod),
            ("node", "/v1/nodes/-/agent-1", "Kernel-Version", "Pods on this node"),
            ("capacity", "/v1/nodes/-/agent-1", "Allocatable", "70m (", "48 MiB ("),
            ("container_settings", "/v1/pods/shop/unready", "cpu 20m", "memory 48Mi", "GREETING=<b>hi</b>", "PASSWORD from Secret login, key password",
             "/settings from ConfigMap settings, read-only", "/scratch from emptyDir"),
            ("rules", "rbac.authorization.k8s.io/v1/clusterroles/-/view", "Aggregated", "pods/log", "get, list, watch"),
            ("subjects", "rbac.authorization.k8s.io/v1/rolebindings/shop/editor", "Rules of ClusterRole edit", "ServiceAccount default shop"),
            ("secret_keys", "/v1/secrets/shop/login", "password")):
        show(f"#/object/{address}")
        check_soon(f"summary.shows_{name}", lambda: all(find(".tab", text) for text in wanted))
    check_soon("summary.hides_secrets_at_first", lambda: not find(".tab", "sésame") and click("dd button", "Show"))
    check_soon("summary.decodes_secrets", lambda: find(".data", "sésame <b>"))
    kubectl("create", "deployment", "absent", "--image=busybox", "--replicas=0")
    show("#/object/apps/v1/deployments/default/absent/logs")
    check_soon("logs.say_that_there_are_no_pods", lambda: find(".tab", "There are no pods"))
    kubectl("delete", "deployment", "absent")
    show("#/object/apps/v1/deployments/default/absent")
    check_soon("summary.of_a_deleted_object_is_its_history", lambda: find(".timeline", "deployments/absent"))


def streams():
    show("#/object//v1/pods/shop/crashes/logs")
    check_soon("logs.have_colours", lambda: find(".log .t-fg-1", "panic") and find(".log", "panic: no database"))
    show("#/object//v1/pods/shop/init-fails/logs")
    check_soon("logs.of_the_failing_init_container", lambda: find(".log", "table exists"))
    show("#/object/apps/v1/deployments/default/web/logs")
    check_soon("logs.of_a_deployment", lambda: find(".log", f"{pod} line 3"))
    click(".bar button", "Download")
    check_soon("logs.are_downloaded", lambda: any("\nline 1\n" in p.read_text() for p in pathlib.Path(profile).glob("web.log")))
    show(f"#/object//v1/pods/default/{pod}/terminal")
    check_soon("terminal.shows_a_prompt", lambda: find(".terminal", "#"))
    find(".terminal").send_keys("echo $((6 * 7))-$(tty | cut -c1-8)" + Keys.ENTER)
    check_soon("terminal.runs_commands", lambda: find(".terminal", "42-/dev/pts"))
    find(".terminal").send_keys("printf '\\033[2J\\033[3;5Hx\\033[31my\\033[0m'" + Keys.ENTER)
    check_soon("terminal.understands_control_sequences", lambda: find(".terminal", "    xy") and find(".terminal .t-fg-1", "y"))


def changes():
    show("#/object/apps/v1/deployments/default/web/summary")
    check_soon("scale.is_offered", lambda: click(".buttons button", "Scale"))
    check_soon("scale.has_a_dialog", lambda: find("dialog input"))
    find("dialog input").send_keys("2" + Keys.ENTER)
    check_soon("scale.enter_changes_the_replicas", lambda: find("dd", "2/2"), 90)
    show("#/object/apps/v1/deployments/default/web/yaml")
    check_soon("yaml.is_shown", lambda: "kind: Deployment" in find(".yaml").get_property("value"))
    check_soon("yaml.hides_managed_fields", lambda: "managedFields" not in find(".yaml").get_property("value"))
    submit_edit("replicas: 2", "replica: 3")
    check_soon("yaml.unknown_field_is_refused", lambda: find(".bad-text", 'unknown field "spec.replica"'))
    submit_edit("  replica: 3", "     replicas: 3")
    check_soon("yaml.syntax_error_is_explained", lambda: find(".bad-text", "line"))
    submit_edit("     replicas: 3", "  replicas: 3")
    check_soon("yaml.is_reviewed", lambda: click(".review button", "Apply"))
    check_soon("yaml.is_applied", lambda: find("p", "Applied.") and kubectl("get", "deployment/web", "-o", "jsonpath={.spec.replicas}") == "3")


def timeline():
    kubectl("create", "configmap", "motto", "--from-literal=text=<b>old</b>")
    kubectl("patch", "configmap", "motto", "-p", '{"data": {"text": "new"}}')
    show("#/object//v1/configmaps/default/motto/history")
    check_soon("timeline.is_a_tab", lambda: click(".timeline summary", "modified"))
    check_soon("timeline.shows_the_diff", lambda: find(".diff .removed", "<b>old</b>") and not find(".diff b") and find(".diff .added", "text: new"))
    kubectl("delete", "configmap", "motto")
    click(".menu a", "History")
    check_soon("timeline.has_deleted_objects", lambda: click(".timeline summary", "deleted configmaps/motto"))
    check_soon("undo.is_offered", lambda: click(".timeline details[open] button"))
    check_soon("undo.begins_with_a_dry_run", lambda: find(".undo li", "restored") and find(".undo .danger:enabled") and "motto" not in kubectl("get", "configmaps"))
    click(".undo .danger")
    check_soon("undo.restores", lambda: find(".timeline summary", "undo of") and "motto" in kubectl("get", "configmaps"))
    click(".undo button", "Close")
    check_soon("timeline.begins_with_people", lambda: find(".timeline", "deployments/web") and not find(".timeline", "replicasets/"))
    click("label", "Only people")
    check_soon("timeline.shows_controllers_on_request", lambda: find(".timeline", "replicasets/"))
    enter(".filter", "system:serviceaccount:default:default")
    check_soon("timeline.selects_a_user", lambda: find(".timeline", "undo of") and not find(".timeline", "kubernetes-admin"))


def documents():
    for name, text, wanted in (
            ("nested_keys", "spec:\n  kind: No\n  text: |\n    ---\nkind: A # c\nmetadata:\n  labels:\n    namespace: no\n# c\n  namespace: 'n'", ["1 A n"]),
            ("flow", "--- {a: it's, b: [x, {kind: No}], c: \"}, kind: No\", # }\n kind: A, metadata: {namespace: n}}", ["1 A n"]),
            ("json", '{"metadata":{"a":"\\"{","namespace":"n"},"kind":"A"}', ["1 A n"]),
            ("json_stream", '{"kind":"A","a":{"b":"}"}}\n{\n"kind":"B"} # }\nb: {}\nkind: C', ["1 A ", "1 B ", "3 C "]),
            ("json_with_tabs", json.dumps({"kind": "A", "metadata": {"namespace": None}}, indent="\t"), ["1 A "]),
            ("crlf_and_bom", "\ufeffkind: A\r\n---\r\nkind: B\r\nmetadata: &m\r\n  namespace: n\r\n", ["1 A ", "2 B n"]),
            ("empty_ones", "%YAML 1.1\n---\n# c\n---\n  kind:\n    A\n...\n", ["4 A "])):
        check_soon(f"documents.{name}", lambda: call("documents", "m.splitDocuments(x).map((d) => `${d.line} ${d.kind} ${d.namespace}`)", text) == wanted, 1)
    check_soon("documents.random_text_throws_nothing", lambda: call("documents", """{
        let seed = 1;
        const part = () => x[(seed = seed * 16807 % 2147483647) % x.length];
        return Array.from({ length: 5000 }, () => m.splitDocuments(Array.from({ length: 30 }, part).join(""))).flat().every((d) => d.line > 0);
    }""", [*"{}[],:#'\"\\&! \n\n", "---", "kind: ", "metadata:"]), 1)

    show("#/create//v1/configmaps")
    check_soon("create.has_an_editor", lambda: find("h1", "New ConfigMap"))
    submit_edit(find(".yaml").get_property("value"), (pathlib.Path(__file__).parent / "../data/dashboard-create.yaml").read_text())
    check_soon("create.continues_after_a_failure", lambda: find(".bad-text", "1 of 6 failed") and find(".results", 'unknown field "dta"') and find(".results", "Sail jib in port"))
    submit_edit("dta:", "data:")
    check_soon("create.repeats_only_what_failed", lambda: find("p", "Created.") and texts(".results .chip") == ["created"] * 6 and "jib" in kubectl("get", "configmaps"))


def search():
    click(".menu a", "Search")
    check_soon("search.is_a_page", lambda: find("h1", "Search"))
    for name, text, kinds in (("all_kinds", "JIB", ["ConfigMap", "Sail"]), ("one_kind", "sail ji", ["Sail"]), ("label", "app=shop", ["Pod"]), ("text", "<b>&?#%", [])):
        enter(".filter", text)
        check_soon(f"search.{name}", lambda: find("p", f"{len(kinds)} found.") and texts("td[data-name=Kind]") == kinds and not texts(".bad-text"))
    call("api", "(async () => { for (let i = 1000; i < 1520; i++) await m.send('POST', x, JSON.stringify({ metadata: { name: `many-${i}` } })); })()", "/api/v1/namespaces/port/configmaps")
    enter(".filter", "many-1519")
    check_soon("search.reads_further_pages", lambda: find("td a", "many-1519"))
    enter(".filter", "many-")
    check_soon("search.says_what_it_leaves_out", lambda: find("p", "ConfigMap: only the first 50 matches"))


def run_now():
    show("#/object/batch/v1/cronjobs/port/report")
    check_soon("cron_job.can_run_now", lambda: find(".tab", "Container c") and click(".buttons button", "Run now"))
    click("dialog .primary")
    check_soon("cron_job.owns_the_new_job", lambda: find("h1", "Job report-manual-") and find("dd a", "CronJob report") and find("dd", "team=port"))
    check_soon("cron_job.marks_it_as_manual", lambda: "instantiate: manual" in kubectl("get", "jobs", "-n", "port", "-o", "yaml"))


def health():
    show("#/")
    check_soon("health.shows_claims", lambda: find(".finding a[href$='/persistentvolumeclaims/shop/uploads']"), 120)
    check_soon("health.begins_with_a_stopped_upgrade", lambda: all(t in find("main .card").text for t in ("Upgrade to 99.0.0", "stopped", "0 of 4", "more than one release away")))
    machines = [{"name": f"n{i}", "stage": "UPGRADED" if i < 900 else "PREPARED", "action": "INSTALL" if i == 999 else "NONE", "down": i > 979, "message": "<b>"} for i in range(1000)]
    text = call("upgrade", "m.upgradeCard(x).textContent", {"state": "RUNNING", "version": "1", "message": "", "user": "u", "started": 1, "machines": machines})
    check_soon("health.large_upgrade_is_short", lambda: "900 of 1000 machines upgradedn999 installing <b>n980 down" in text and "and 12 more" in text, 1)


def busy_master():
    for name, address, error, wanted in (("summary", "#/object/apps/v1/deployments/port/crane", "<b>busy", "Container c"),
                                         ("list", "#/list/apps/v1/deployments", "<b>busy", "crane")):
        browser.execute_script("""window.realFetch = fetch;
            window.fetch = async (url, options) => url.includes("/deployments") ? Response.json({ message: "<b>busy" }, { status: 429 }) : realFetch(url, options)""")
        show(address)
        check_soon(f"busy.{name}_says_so", lambda: find(".bad-text", error))
        browser.execute_script("window.fetch = realFetch")
        check_soon(f"busy.{name}_recovers", lambda: find("main", wanted) and not find(".bad-text", error))


def keyboard():
    def press(keys):
        webdriver.ActionChains(browser).send_keys(keys).perform()

    find(".menu a", "Namespaces").send_keys(Keys.ENTER)
    check_soon("keyboard.opens_a_list", lambda: find("td a", "shop"))
    press(Keys.TAB * 3 + Keys.ENTER * 2)
    check_soon("keyboard.sorts_twice", lambda: find("th[aria-sort=descending]", "Name"))
    press(Keys.TAB * 3)
    kubectl("create", "namespace", "yard")
    check_soon("keyboard.focus_survives_a_change", lambda: find("td a", "yard") and texts("a:focus") == ["shop"])


def few_rights():
    change_user("editor", "shop", "default")
    check_soon("editor.begins_in_the_own_namespace", lambda: find(".finding", "shop/lacks-a-secret (logs): a container cannot be started"))
    check_soon("editor.gets_no_other_findings", lambda: all("shop/" in t for t in texts(".finding")) and not find("button", "Examine now"))
    click(".finding a", "shop/lacks-a-secret")
    check_soon("editor.object_has_its_findings", lambda: find("h1", "lacks-a-secret") and len(texts(".finding")) == 1)
    check_soon("editor.menu_has_no_nodes", lambda: "Nodes" not in texts(".menu a") and "Secrets" in texts(".menu a"))
    show("#/object//v1/configmaps/shop/settings/history")
    check_soon("editor.has_the_history", lambda: click(".timeline summary"))
    check_soon("editor.may_undo", lambda: find(".timeline button", "Undo"))
    show("#/search?q=login")
    check_soon("editor.searches_what_is_permitted", lambda: find("p", "1 found. Kinds that you may not list") and not texts(".bad-text"))
    kubectl("create", "clusterrole", "nodes", "--verb=get,patch", "--resource=nodes")
    kubectl("create", "clusterrolebinding", "nodes", "--clusterrole=nodes", "--serviceaccount=port:default")
    change_user("stranger", "port", "default")
    check_soon("stranger.has_an_overview", lambda: texts(".card strong") == ["Findings"] and not texts(".bad-text"))
    show("#/object//v1/nodes/-/agent-1")
    check_soon("stranger.sees_capacity_but_cannot_drain", lambda: find("p", "Requests need the right") and texts("main button") == ["Cordon"])
    change_user("reader", "shop", "reader")
    check_soon("reader.menu_has_no_secrets", lambda: "Pods" in texts(".menu a") and "Secrets" not in texts(".menu a"))
    show("#/object/apps/v1/deployments/default/web/yaml")
    check_soon("reader.can_change_nothing", lambda: find(".yaml").get_property("readOnly") and texts("main button") == ["Reload"])
    show(f"#/object//v1/pods/default/{pod}")
    check_soon("reader.has_no_terminal", lambda: find("h1", pod) and texts(".tabs a") == ["Summary", "YAML", "Events", "Logs", "History"])
    show("#/object/batch/v1/cronjobs/port/report/history")
    check_soon("reader.has_the_history", lambda: click(".timeline summary"))
    check_soon("reader.can_neither_undo_nor_run", lambda: find(".timeline", "Undo needs the rights") and texts("main button") == ["Refresh"])
    change_user("admin", "default", "default")
    check_soon("admin.sees_the_masters", lambda: find(".master"))


def phone():
    def in_view(selector, text):
        box = find(selector, text).rect
        return box["x"] + box["width"] <= 390 and box["y"] + box["height"] <= 780

    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": 390, "height": 844, "deviceScaleFactor": 1, "mobile": False})
    check_soon("phone.menu_fits", lambda: browser.execute_script("return document.querySelector('.menu').scrollWidth") <= 390)
    subprocess.run(["tripod", "upgrade", "cancel", "--cluster", os.environ["KUBECONFIG"]], stdout=subprocess.DEVNULL, check=True)
    check_soon("phone.overview_begins_with_health", lambda: in_view(".finding .chip", ""))
    show("#/list//v1/pods?fields=metadata.namespace%3Dshop")
    check_soon("phone.list_shows_the_status", lambda: in_view("td .chip", "CreateContainerConfigError"))
    show("#/object//v1/pods/shop/crashes")
    check_soon("phone.summary_shows_the_exit_code", lambda: in_view("td p", "exit code 7"))
    click(".menu a[title=More]")
    check_soon("phone.can_log_out", lambda: find(".columns") and texts(".menu button[title='Log out']"))
    browser.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})


def failover():
    def numbers():
        return [int(t.split()[-1]) for t in texts(".log > div") if " line " in t]

    # In a second tab, a user who may not read the state of the masters has a page that sends no requests.
    first_tab = browser.current_window_handle
    browser.switch_to.new_window("tab")
    second_tab = browser.current_window_handle
    browser.get(f"{url}/ui/#/create//v1/configmaps")
    check_soon("failover.second_tab_has_no_token", lambda: find(".login textarea"))
    log_in(kubectl("create", "token", "default", "-n", "shop"))
    check_soon("failover.second_tab_has_an_editor", lambda: find("h1", "New ConfigMap"))
    browser.switch_to.window(first_tab)
    show(f"#/object//v1/pods/default/{pod}/logs")
    check_soon("logs.are_shown", numbers)
    before = max(numbers())
    check_soon("logs.are_followed", lambda: max(numbers()) > before + 2)
    browser.execute_script("window.sameDocument = true")
    subprocess.run(kill, shell=True, check=True)
    before = max(numbers())
    check_soon("failover.logs_have_each_line_once", lambda: (n := numbers())[-1] > before + 5 and n == list(range(n[0], n[-1] + 1)), 60)
    show("#/")
    check_soon("failover.page_continues", lambda: find(".master .chip", "down") and browser.execute_script("return window.sameDocument"))
    show("#/list//v1/pods")
    check_soon("failover.other_pages_load", lambda: find("td a", pod))
    browser.switch_to.window(second_tab)
    check_soon("failover.needs_no_rights_and_no_request", lambda: call("api", "m.currentMaster() !== x", url))
    submit_edit("name: \n", "name: later\n")
    check_soon("failover.editor_saves", lambda: find("h1", "ConfigMap later"))
    browser.close()
    browser.switch_to.window(first_tab)


def drain():
    def pods():
        return kubectl("get", "pods", "-A", "--field-selector=spec.nodeName=agent-1", "-o", "jsonpath={.items[*].metadata.name}").split()

    kubectl("create", "poddisruptionbudget", "web", "--selector=app=web", "--min-available=3")
    kubectl("create", "-f", "-", text="""---
        {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: stays}, spec: {selector: {matchLabels: {app: stays}}, template: {metadata: {labels: {app: stays}},
        spec: {terminationGracePeriodSeconds: 0, containers: [{name: c, image: busybox, imagePullPolicy: Never, command: [sleep, 1d]}]}}}}""")
    kubectl("rollout", "status", "daemonset/stays", "--timeout=120s")
    daemons = [name for name in pods() if name.startswith("stays-")]
    show("#/object//v1/nodes/-/agent-1")
    check_soon("drain.is_offered", lambda: click(".buttons button", "Drain"))
    check_soon("drain.names_the_risks", lambda: "shop/unready no controlleremptyDir" in texts(".drain li"))
    click(".drain label", "no controller")
    check_soon("drain.needs_each_consent", lambda: find(".drain .danger:disabled") and "SchedulingDisabled" not in kubectl("get", "nodes"))
    click(".drain label", "emptyDir")
    click(".drain .danger")
    check_soon("drain.respects_budgets", lambda: find(".drain li", "disruption budget") and not find(".drain li", "shop/") and pod in pods(), 90)
    kubectl("delete", "poddisruptionbudget", "web")
    check_soon("drain.leaves_only_daemons", lambda: find(".drain", "is drained") and pods() == daemons)
    click(".drain button", "Close")
    check_soon("drain.leaves_the_node_cordoned", lambda: find(".buttons button", "Uncordon"))


with open_page(url) as (browser, profile):
    for part in (overview, lists, summaries, streams, changes, timeline, documents, search, run_now, health, busy_master, keyboard, few_rights, phone, failover, drain):
        part()
sys.exit(exit_status())
