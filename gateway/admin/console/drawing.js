// Describes elements, and changes the document to match a description.
//
// Text only ever becomes a text node, so no name can become markup. Elements that stay are kept, and with them the
// focus, the selection and what was typed. Siblings are recognised by their `key`, or else by their position.

const SVG_TAGS = new Set(["svg", "path"]);
const SVG_NAMESPACE = "http://www.w3.org/2000/svg";

/** Characters that cannot be seen, or that turn text around. They are spelled out. */
const INVISIBLE = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f\u200b\u202a-\u202e\u2066-\u2069]/g;

/** The description that each node was drawn from. */
const drawn = new WeakMap();

/** `tags.p(attributes, ...children)` describes a paragraph. A string in place of the attributes is the class. */
export const tags = new Proxy({}, {
  get: (_, tag) => (attributes = {}, ...children) =>
    ({ tag, attributes: typeof attributes === "string" ? { class: attributes } : attributes, children }),
});

/** Makes `children` the content of `parent`. Null, undefined and false stand for nothing. */
export function draw(parent, ...children) {
  const focused = document.activeElement;
  drawChildren(parent, children);
  // A row that has changed its place has lost the focus on the way.
  if (focused?.isConnected && focused !== document.activeElement) focused.focus({ preventScroll: true });
}

function isNothing(value) {
  return value === null || value === undefined || value === false;
}

function identify(children, path) {
  return children.flatMap((child, position) => {
    if (isNothing(child)) return [];
    if (Array.isArray(child)) return identify(child, `${path}${position}.`);
    if (typeof child !== "object") return { identity: `${path}${position}`, text: String(child) };
    return { ...child, identity: `${path}${child.tag} ${child.attributes.key ?? position}` };
  });
}

function drawChildren(parent, children) {
  const known = new Map([...parent.childNodes].map((node) => [drawn.get(node)?.identity, node]));
  const nodes = new Set(identify(children, "").map((wanted) => {
    const node = known.get(wanted.identity) ?? create(wanted);
    known.delete(wanted.identity);
    update(node, wanted);
    return node;
  }));
  [...parent.childNodes].filter((node) => !nodes.has(node)).forEach((node) => node.remove());
  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

function create({ tag }) {
  if (!tag) return document.createTextNode("");
  return SVG_TAGS.has(tag) ? document.createElementNS(SVG_NAMESPACE, tag) : document.createElement(tag);
}

function update(node, wanted) {
  const before = drawn.get(node) ?? { attributes: {} };
  drawn.set(node, wanted);
  if (!wanted.tag) {
    const spell = (character) => `\\u{${character.codePointAt(0).toString(16)}}`;
    if (before.text !== wanted.text) node.data = wanted.text.replace(INVISIBLE, spell);
    return;
  }
  drawChildren(node, wanted.children);
  for (const name of Object.keys({ ...before.attributes, ...wanted.attributes })) {
    if (name !== "key" && before.attributes[name] !== wanted.attributes[name]) set(node, name, wanted.attributes[name]);
  }
}

function set(node, name, value) {
  if (name.startsWith("on")) {
    node[name] = value ?? null;
  } else if (name === "value") {
    if (node !== document.activeElement) node.value = value ?? "";
  } else if (isNothing(value)) {
    node.removeAttribute(name);
  } else {
    node.setAttribute(name, value === true && !name.startsWith("aria-") ? "" : value);
  }
}
