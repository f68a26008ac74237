// Builds the page. Strings only ever become text nodes, never markup.

export const byId = (id) => document.getElementById(id);

const present = (children) =>
  children.flat(Infinity).filter((child) => child || child === 0);

// `name` is a tag with optional classes: "p.muted". Children may be nested in
// arrays; false and missing ones are skipped.
export function element(name, ...children) {
  const [tag, ...classes] = name.split(".");
  const made = document.createElement(tag);
  if (classes.length > 0) made.className = classes.join(" ");
  made.append(...present(children));
  return made;
}

export const note = (...children) => element("p.muted", children);

// A message of the server, which quotes commands in backticks.
export const message = (text) =>
  text
    .split(/`([^`]+)`/)
    .map((part, i) => (i % 2 ? element("code", part) : part));

export const link = (href, ...children) =>
  Object.assign(element("a", children), { href });

export function table(headings, rows) {
  const row = (tag, cells) =>
    element(
      "tr",
      cells.map((cell) => element(tag, cell)),
    );
  return element(
    "table",
    element("thead", row("th", headings)),
    element(
      "tbody",
      rows.map((cells) => row("td", cells)),
    ),
  );
}

// Replaces only what differs, so a refresh keeps the focus, the selection, and
// what the user has unfolded.
function patch(parent, wanted) {
  wanted.forEach((node, index) => {
    const old = parent.childNodes[index];
    if (old?.open) node.open = true;
    if (!old) {
      parent.append(node);
    } else if (!old.cloneNode().isEqualNode(node.cloneNode())) {
      old.replaceWith(node);
    } else if (!old.isEqualNode(node)) {
      patch(old, [...node.childNodes]);
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

export function show(parent, ...children) {
  patch(parent, [...element("div", children).childNodes]);
}

// A key or value. Characters that are invisible, or that reorder the text
// around them, are shown by their code points.
export function userText({ text, binary, omitted }) {
  const parts = text.split(/((?![\n\t\u200d])[\p{Cc}\p{Cf}])/u);
  const codePoint = (character) =>
    element(
      "span.tag",
      "U+" +
        character.codePointAt(0).toString(16).toUpperCase().padStart(4, "0"),
    );
  return [
    element(
      "bdi",
      parts.map((part, i) => (i % 2 ? codePoint(part) : part)),
    ),
    text.trim() === "" && element("span.tag", text ? "whitespace" : "empty"),
    binary && element("span.tag", "binary"),
    omitted > 0 && element("span.tag", `${omitted} more bytes`),
  ];
}
