// The main paths of `./dev demo web`, whose address is the argument.
// $DOVETAIL_SCREENSHOTS names a folder for pictures; web.png is the README's.
import assert from "node:assert/strict";
import { join } from "node:path";
import { argv, env } from "node:process";
import { test } from "node:test";

import { launch } from "./browser.mjs";

const WAIT = { timeout: 90_000, polling: 50 };

class Device {
  static async in(page, user) {
    const element = await page.waitForSelector(`iframe[src$="${user}"]`);
    const device = Object.assign(new Device(), {
      frame: await element.contentFrame(),
    });
    await device.frame.waitForSelector("body[data-cached]", WAIT);
    return device;
  }

  async #until(condition, ...values) {
    try {
      return await this.frame.waitForFunction(condition, WAIT, ...values);
    } catch (cause) {
      const text = await this.frame.$eval("body", (it) => it.innerText);
      throw new Error(`waiting for ${values}, but the page is:\n${text}`, {
        cause,
      });
    }
  }

  /** Not by its position, which the other device's changes can move. */
  async #click(find, ...values) {
    const found = await this.#until(find, ...values);
    assert.ok(await found.isVisible(), `${values} is hidden`);
    await found.evaluate((it) => it.click());
  }

  click(label) {
    const find = (label) => document.querySelector(`[aria-label="${label}"]`);
    return this.#click(find, label);
  }

  /** Clicks the first `selector` in the row with that title. */
  choose(rows, title, selector = "button") {
    const find = (rows, title, selector) =>
      [...document.querySelectorAll(`${rows} li`)]
        .find((it) => it.querySelector("b").textContent === title)
        ?.querySelector(selector);
    return this.#click(find, rows, title, selector);
  }

  async enter(name, text) {
    const input = await this.frame.waitForSelector(`[name="${name}"]`, WAIT);
    await input.evaluate((it) => (it.value = ""));
    await input.type(text);
  }

  async add(name) {
    await this.enter("name", `${name}\n`);
    await this.shows("#items", name);
  }

  items() {
    return this.frame.$$eval("#items li", (all) =>
      all.map(
        (it) =>
          (it.querySelector("input").checked ? "+" : "") +
          `${it.querySelector(".name").textContent}, ` +
          it.querySelector(".avatar").title,
      ),
    );
  }

  shows(selector, text, wanted = true) {
    const holds = (selector, text, wanted) => {
      const element = document.querySelector(selector);
      const shown = element?.checkVisibility()
        ? (element.value ?? element.innerText)
        : "";
      return shown.includes(text) === wanted;
    };
    return this.#until(holds, selector, text, wanted);
  }
}

async function visit(t, name) {
  const browser = await launch(name);
  const errors = [];
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.on("pageerror", (error) => {
    // Firefox reports it if a device goes offline while it is connecting.
    if (!/connection to (the server at )?ws:/.test(error.message))
      errors.push(String(error));
  });
  page.on("dialog", (dialog) => dialog.accept());
  const folder = name === "chrome" && env.DOVETAIL_SCREENSHOTS;
  const deviceScaleFactor = folder ? 1.5 : 1;
  await page.setViewport({ width: 1000, height: 780, deviceScaleFactor });
  // Bob's first visit then finds the service worker already installed.
  await page.goto(`${argv[2]}device.html?user=ann`);
  await page.waitForSelector("body[data-cached]", WAIT);
  await page.goto(argv[2]);
  const devices = () =>
    Promise.all([Device.in(page, "ann"), Device.in(page, "bob")]);
  return {
    browser,
    page,
    devices,
    picture: (file) => folder && page.screenshot({ path: join(folder, file) }),
    async checkNoErrors() {
      for (const { frame } of await devices())
        errors.push(await frame.$eval("#error", (it) => it.textContent));
      assert.deepEqual(errors.filter(Boolean), []);
    },
  };
}

/** In Chromium, the site is unreachable meanwhile. */
async function reloadOffline({ browser, page, devices }, name) {
  const isWorker = (it) => it.type() === "service_worker";
  const worker =
    name === "chrome" &&
    (await (await browser.waitForTarget(isWorker)).createCDPSession());
  const cutOff = (offline) =>
    worker &&
    worker.send("Network.emulateNetworkConditions", {
      offline,
      latency: 0,
      downloadThroughput: -1,
      uploadThroughput: -1,
    });
  if (worker) await worker.send("Network.enable");
  await cutOff(true);
  await page.reload();
  const reloaded = await devices();
  await cutOff(false);
  return reloaded;
}

test("two users edit apart, are told of mistakes, and converge", async (t) => {
  const site = await visit(t, "chrome");
  let [ann, bob] = await site.devices();
  await ann.shows("#invitations", "Cleo invites you");
  await bob.shows("#lists", "1 to buy");
  await bob.shows("#lists", "4 to buy");
  await site.picture("home.png");
  for (const device of [ann, bob]) {
    await device.choose("#lists", "Weekend");
    await device.shows("#items", "Coffee beans");
  }

  await bob.click("Online");
  await bob.shows("#status", "Offline");
  await ann.add("Basil");
  await ann.click("Delete Sourdough bread");
  await ann.frame.type("#note", "Dinner is on Friday. ");
  await bob.click("Lemons");
  await bob.add("Dark chocolate");
  await bob.frame.type("#note", "The market closes at six. ");
  await bob.enter("name", "\n");
  await bob.shows("#name-mistake", "Enter a name");
  await bob.enter("name", "Eggs");
  await bob.enter("quantity", "120\n");
  await bob.shows("#quantity-mistake", "from 1 to 99");
  await bob.shows('[name="name"]', "Eggs");
  await ann.shows("#status", "Synced");
  await bob.shows("#status", "waiting");
  await site.picture("web.png");

  [ann, bob] = await reloadOffline(site, "chrome");
  await bob.shows("#note", "The market");
  await bob.shows("#items", "Dark chocolate");
  await bob.click("Online");
  for (const device of [ann, bob]) {
    for (const text of ["Dinner", "market"]) await device.shows("#note", text);
    for (const text of ["Basil", "Dark"]) await device.shows("#items", text);
    await device.shows("#items", "Sourdough", false);
    await device.shows(".count", "4 to buy");
    await device.shows("#status", "Synced");
    assert.deepEqual(await device.items(), [
      "Oat milk, Added by Ann",
      "+Lemons, Added by Bob",
      "Coffee beans, Added by Bob",
      "Basil, Added by Ann",
      "Dark chocolate, Added by Bob",
    ]);
  }
  await site.checkNoErrors();
});

for (const name of ["chrome", "firefox"]) {
  test(`a guest is invited, removed, invited again and leaves in ${name}`, async (t) => {
    const site = await visit(t, name);
    let ann, bob;
    [ann] = await site.devices();
    const title = `<b>${name}</b>`;
    await ann.shows("#lists", "Weekend");
    await ann.enter("title", `${"x".repeat(41)}\n`);
    await ann.shows("#title-mistake", "up to 40 characters");

    await ann.click("Online");
    await ann.enter("title", `${title}\n`);
    await ann.add("<i>Tea</i>");
    await ann.enter("guest", "Bob\n");
    await ann.shows(".sharing", "Bob");
    [ann, bob] = await reloadOffline(site, name);
    await ann.click("Online");
    await bob.choose("#invitations", title, ".accept");
    await bob.choose("#lists", title);
    await bob.shows("#items", "<i>Tea</i>");
    await bob.add("Rice");
    await ann.shows(".count", "2 to buy");

    await bob.click("Online");
    await bob.add("Salt");
    await ann.click("Remove Bob");
    await ann.shows(".sharing", "Bob", false);
    await ann.shows("#status", "Synced");
    // A node may go on admitting him for so long.
    await new Promise((wake) => setTimeout(wake, 5000));
    await bob.click("Online");
    await bob.shows(".denied", "no access");
    await bob.shows("#refused", "1 change could not be saved");
    await site.picture("removed.png");
    assert.equal((await ann.items()).length, 2);

    await ann.enter("guest", "bob\n");
    await bob.click("All lists");
    await bob.choose("#invitations", title, ".accept");
    await ann.shows("#items", "Salt");
    await bob.shows("#refused", "saved", false);

    await bob.choose("#lists", title);
    await bob.frame.click("#give-up");
    await ann.shows(".sharing", "Bob", false);
    await ann.frame.click("#give-up");
    for (const device of [ann, bob]) {
      await device.shows("#lists", "Weekend");
      await device.shows("#lists", title, false);
      await device.shows("#status", "Synced");
    }
    await site.checkNoErrors();
  });
}
