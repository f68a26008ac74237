"""Headless Chromium. Importing this restarts the test in a network of its own,
with the interpreter that has Debian's Selenium. Screenshots are saved in the
build directory, under screenshots/."""

import os
import sys
import unittest

from console_case import BIN, harness
import namespaces

sys.executable = "/usr/bin/python3"
os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
namespaces.enter_network()
from selenium import webdriver  # noqa: E402
from selenium.webdriver.chrome.service import Service  # noqa: E402

Keys = webdriver.Keys
SCREENS = {"narrow": (390, 844), "wide": (1280, 800)}
check = unittest.TestCase()


class Browser(webdriver.Chrome):
    def __init__(self):
        options = webdriver.ChromeOptions()
        for flag in ("headless", "no-sandbox", "disable-gpu", "no-proxy-server",
                     "disable-dev-shm-usage", "hide-scrollbars"):
            options.add_argument(f"--{flag}")
        super().__init__(options=options,
                         service=Service("/usr/bin/chromedriver"))
        self.resize(*SCREENS["wide"])

    def resize(self, width, height):
        self.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1,
            "mobile": False})

    def each(self, selector, expression="it.innerText"):
        return self.execute_script(
            "return [...document.querySelectorAll(arguments[0])]"
            f".map((it) => {expression})", selector)

    def boxes(self, selector):
        return self.each(selector, "it.getBoundingClientRect().toJSON()")

    def wait_for(self, text, selector="main"):
        try:
            harness.wait_until(lambda: text in "".join(self.each(selector)),
                               repr(text), 20)
        except harness.Wrong:
            print(self.each("main"), self.get_log("browser"))
            raise

    def press(self, *keys):
        webdriver.ActionChains(self).send_keys(*keys).perform()

    def tab_to(self, label):
        for _ in range(30):
            self.press(Keys.TAB)
            if self.each(":focus-visible",
                         "it.ariaLabel ?? it.innerText") == [label]:
                return
        check.fail(f"the Tab key does not reach {label}")

    def check_layouts(self, name):
        """Nothing overflows, and no script or policy error was logged."""
        folder = BIN.parent / "screenshots"
        folder.mkdir(exist_ok=True)
        backgrounds = set()
        for scheme in ("dark", "light"):
            self.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [
                {"name": "prefers-color-scheme", "value": scheme}]})
            backgrounds.update(
                self.each("body", "getComputedStyle(it).backgroundColor"))
            for screen, (width, height) in SCREENS.items():
                self.resize(width, height)
                check.assertEqual(self.each("html", "it.scrollWidth"), [width])
                self.resize(width, *self.each("html", "it.scrollHeight"))
                self.save_screenshot(f"{folder}/{name}-{screen}-{scheme}.png")
        self.resize(*SCREENS["wide"])
        check.assertEqual(len(backgrounds), 2)
        check.assertEqual([it for it in self.get_log("browser")
                           if it["source"] != "network"], [])
