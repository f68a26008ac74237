// Shows the view that the URL's fragment names, and keeps it up to date.

import { redeemLink } from "./api.js";
import { data } from "./data.js";
import { byId, message, show } from "./dom.js";
import { edges } from "./edges.js";
import { overview } from "./overview.js";
import { traffic } from "./traffic.js";

const VIEWS = { overview, traffic, data, edges };
const RETRY_MS = 5000;
// An expensive query is repeated less often, to keep the nodes' load low.
const PAUSE_PER_QUERY_MS = 150;
const PAUSE_MS_MAX = 30000;

let current; // {view, place, section, updated}
let timer;
let generation = 0; // a later refresh discards the answer to an earlier one

// What is left on the screen must not be mistaken for the current state.
function showError(error) {
  const stale = Boolean(error && current.updated);
  current.section.classList.toggle("stale", stale);
  if (error) document.title = "Dovetail";
  show(
    byId("error"),
    error && message(`Cannot load this page: ${error.message}.`),
    stale && ` Last updated at ${current.updated.toLocaleTimeString()}.`,
  );
}

async function refresh() {
  clearTimeout(timer);
  const mine = ++generation;
  if (document.hidden) return;
  const { view, place } = current;
  const started = performance.now();
  try {
    const answer = await view.load(place);
    if (mine !== generation) return;
    const backoff = (performance.now() - started) * PAUSE_PER_QUERY_MS;
    view.render(answer, place);
    current.updated = new Date();
    showError(null);
    const pause = view.refreshMs(
      place,
      Math.min(backoff, PAUSE_MS_MAX),
      answer,
    );
    if (pause) timer = setTimeout(refresh, pause);
  } catch (error) {
    if (mine !== generation) return;
    showError(error);
    timer = setTimeout(refresh, RETRY_MS);
  }
}

async function navigate() {
  const linkError = await redeemLink().catch((error) => error);
  const [wanted, parameters] = location.hash.slice(1).split("?");
  const name = Object.hasOwn(VIEWS, wanted) ? wanted : "overview";
  for (const section of document.querySelectorAll("[data-view]"))
    section.hidden = section.dataset.view !== name;
  for (const tab of document.querySelectorAll("header a"))
    tab.ariaCurrent = tab.hash === `#${name}` ? "page" : null;
  current = {
    view: VIEWS[name],
    place: Object.fromEntries(new URLSearchParams(parameters)),
    section: document.querySelector(`[data-view=${name}]`),
  };
  document.title = "Dovetail";
  showError(linkError);
  current.view.enter?.(current.place);
  await refresh();
}

addEventListener("hashchange", navigate);
document.addEventListener("visibilitychange", () => current && refresh());
navigate();
