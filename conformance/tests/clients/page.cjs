// The page of `lookback check --html` in a real browser, as a reader uses it: filter, search, open a failure, copy its command.
//
//   node page.cjs PAGE [FOLDER]     with a FOLDER, pictures of it: narrow and wide, light and dark
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { mkdirSync } = require("node:fs");
const { join, resolve } = require("node:path");
const { pathToFileURL } = require("node:url");
const { chromium } = require("playwright-core");

const [page, folder] = process.argv.slice(2);
const executablePath =
  process.env.CHROMIUM ?? execFileSync("sh", ["-c", "command -v chromium || command -v google-chrome"], { encoding: "utf8" }).trim();
const url = pathToFileURL(resolve(page)).href;
// Without these, Chromium asks for hosts of its own at each start.
const args = ["--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-first-run"];

// On busy cores, a page of 10,000 cases takes longer than the default of 30 s.
const TIMEOUT_MS = 300_000;

/** Waits for a text in the clipboard, which a click fills some time later. */
const pasted = async (tab, isWanted) => {
  const end = Date.now() + TIMEOUT_MS;
  for (;;) {
    const text = await tab.evaluate(() => navigator.clipboard.readText());
    if (isWanted(text)) return;
    assert.ok(Date.now() < end, `the clipboard holds ${text}`);
    await tab.waitForTimeout(100);
  }
};

const read = async (browser) => {
  const context = await browser.newContext({ permissions: ["clipboard-read", "clipboard-write"] });
  context.setDefaultTimeout(TIMEOUT_MS);
  const tab = await context.newPage();
  const errors = [];
  tab.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  tab.on("pageerror", (error) => errors.push(String(error)));
  tab.on("request", (request) => request.url().startsWith("file:") || errors.push(`asked for ${request.url()}`));
  await tab.goto(url);

  const cases = tab.locator(".cases > details");
  const said = async () => (await tab.locator("output").textContent()).match(/\d+/g).map(Number);
  const [all] = await said();
  const count = async () => (await said())[0];

  // Filter.
  await tab.getByLabel("Verdict").selectOption("fail");
  const failing = await count();
  assert.ok(failing > 0 && failing < all, `${failing} of ${all}`);

  // Open a failure, copy its command: two clicks, and a paste.
  const first = cases.first();
  const id = await first.getAttribute("id");
  await first.locator("summary").first().click();
  await first.getByRole("button", { name: "Copy the command" }).click();
  await pasted(tab, (text) => text.endsWith(`--case ${id}`));
  assert.equal(await first.locator("mark").count(), 1);
  await first.getByText("As a script for the AWS CLI").click();
  await first.getByRole("button", { name: "Copy the script" }).click();
  await pasted(tab, (text) => text.startsWith("#!/usr/bin/env bash\n"));

  // Search, letter by letter.
  await tab.getByRole("button", { name: "Clear" }).click();
  const took = [];
  for (const text of ["r", "re", "res", "rest", "resto", "restor", "restore"]) {
    took.push(
      await tab.getByLabel("Search").evaluate(async (field, text) => {
        const begun = performance.now();
        field.value = text;
        field.dispatchEvent(new Event("input", { bubbles: true }));
        await new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)));
        return performance.now() - begun;
      }, text),
    );
  }
  const letter = took.sort((one, other) => one - other)[took.length >> 1];
  const found = await count();
  assert.ok(found > 0 && found < all, `${found} of ${all}`);
  await tab.getByLabel("Search").fill("no such case");
  assert.equal(await count(), 0);
  assert.equal(await cases.count(), 0);

  // By keyboard alone: a number of the matrix leads to its cases, and back.
  const cell = tab.locator("td.fail button").nth(1);
  const number = Number(await cell.textContent());
  await cell.focus();
  await tab.keyboard.press("Enter");
  assert.equal(await count(), number);
  assert.equal(await cell.getAttribute("aria-pressed"), "true");

  // A cause leads to as many cases as it names.
  const cause = tab.locator(".causes button").first();
  await cause.click();
  assert.equal(await count(), parseInt(await cause.textContent(), 10));

  // A link to a case that is far down opens it.
  const link = tab.locator(".moved a").last();
  const target = (await link.getAttribute("href")).slice(1);
  await link.evaluate((one) => one.closest("details")?.setAttribute("open", ""));
  await link.click();
  await tab.locator(`[id="${target}"][open]`).waitFor();

  // Names, roles, contrast.
  await tab.addScriptTag({ path: require.resolve("axe-core/axe.min.js") });
  for (const colorScheme of ["light", "dark"]) {
    await tab.emulateMedia({ colorScheme });
    const { violations } = await tab.evaluate(() => axe.run());
    for (const { id, help, nodes } of violations) errors.push(`${colorScheme}: ${id}: ${help}: ${nodes[0].html.slice(0, 200)}`);
  }
  assert.deepEqual(errors, []);
  return `${all} cases, ${failing} of them fail; a letter of a search takes ${letter.toFixed(0)} ms`;
};

const look = async (browser) => {
  for (const width of [360, 1400]) {
    for (const colorScheme of ["light", "dark"]) {
      const view = await browser.newPage({ viewport: { width, height: width > 700 ? 1000 : 740 }, colorScheme });
      view.setDefaultTimeout(TIMEOUT_MS);
      await view.goto(url);
      const wide = await view.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      assert.ok(wide <= 0, `${wide} pixels too wide at ${width}`);
      if (folder) {
        mkdirSync(folder, { recursive: true });
        await view.screenshot({ path: join(folder, `${width}-${colorScheme}.png`) });
        await view.evaluate(() => {
          document.querySelector(".cases > details").open = true;
          document.querySelector("#cases").scrollIntoView();
        });
        await view.screenshot({ path: join(folder, `${width}-${colorScheme}-case.png`) });
      }
      await view.close();
    }
  }
};

(async () => {
  const browser = await chromium.launch({ executablePath, args });
  const said = await read(browser);
  await look(browser);
  await browser.close();
  console.log(said);
})().catch((error) => {
  console.error(error);
  process.exit(1);
});
