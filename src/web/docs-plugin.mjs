import { existsSync, readFileSync } from 'node:fs';
import * as nodePath from 'node:path';
import { fileURLToPath } from 'node:url';
import { Marked } from 'marked';

const { join } = nodePath;
const docs = fileURLToPath(new URL('../../docs', import.meta.url));

/** The ID of a heading, as on GitHub, so that the same links work on both. */
const idOf = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');

/** Returns the address of a linked page in the web interface. Null if the link refers to something else. */
export function addressOf(href, file, { dirname, join, relative, sep } = nodePath) {
  const [path, anchor] = href.split('#');
  const target = path === '' ? file : join(dirname(file), path);
  const name = relative(docs, target).replaceAll(sep, '/');
  if (name.startsWith('..') || !name.endsWith('.md') || !existsSync(`${docs}/${name}`)) return null;
  return `docs/${name.replace(/\.md$/, '')}${anchor === undefined ? '' : `#${anchor}`}`;
}

const textOf = (file) => readFileSync(file, 'utf8').replace(/<!--.*?-->\n*/gs, '');
const plainHeading = (text) => text.replace(/[`*]/g, '');

function htmlOf(file) {
  const renderer = {
    heading({ tokens, depth, text }) {
      return `<h${depth} id="${idOf(plainHeading(text))}">${this.parser.parseInline(tokens)}</h${depth}>\n`;
    },
    link({ href, tokens }) {
      const text = this.parser.parseInline(tokens);
      if (/^https?:/.test(href)) return `<a href="${href}" rel="noreferrer" target="_blank">${text}</a>`;
      const address = addressOf(href, file);
      return address === null ? text : `<a href="${address}">${text}</a>`;
    },
    // The pictures show the web interface itself.
    image: () => '',
  };
  const marked = new Marked({ renderer });
  return (
    marked
      .parse(textOf(file))
      // Wide code scrolls, which must also work with the keyboard.
      .replaceAll('<pre>', '<pre tabindex="0">')
      .replaceAll('<th></th>', '<td></td>')
  );
}

/** Splits Markdown at its headings. */
function partsOf(file) {
  const parts = [];
  for (const token of new Marked().lexer(textOf(file))) {
    if (token.type === 'heading') parts.push({ title: plainHeading(token.text), markdown: '' });
    else if (parts.length > 0) parts.at(-1).markdown += token.raw;
  }
  return parts;
}

const linkPattern = /!?\[([^\]]*)\]\(([^)\s]+)\)/g;

/** Returns the parts of the index, with the pages that each of them lists. */
const contentsOf = (index) =>
  partsOf(index)
    .map(({ title, markdown }) => ({
      title,
      pages: [...markdown.matchAll(linkPattern)].map(([, title, href]) => ({ title, address: addressOf(href, index) })),
    }))
    .filter(({ pages }) => pages.length > 0);

/** Returns the sections of all pages in the index, as plain text for the search. */
const sectionsOf = (index) =>
  contentsOf(index)
    .flatMap(({ pages }) => pages)
    .flatMap(({ title: page, address }) =>
      partsOf(join(docs, '..', `${address}.md`)).map(({ title, markdown }, at) => ({
        address: at === 0 ? address : `${address}#${idOf(title)}`,
        page,
        heading: at === 0 ? '' : title,
        text: markdown
          .replace(linkPattern, (all, text) => (all.startsWith('!') ? '' : text))
          .replace(/```\w*|`|\*\*/g, '')
          .replace(/(?:\||-{3,}|^- |\s)+/gm, ' ')
          .trim(),
      })),
    );

const conversions = { contents: contentsOf, sections: sectionsOf };

/** Converts the pages of the documentation to HTML when a module imports `PAGE.md`, and the index to data when it adds `?contents` or `?sections`. */
export const docsPlugin = {
  name: 'carillon-docs',
  enforce: 'pre',
  load(id) {
    const [file, query] = id.split('?');
    if (!file.endsWith('.md')) return null;
    const [, convert = htmlOf] =
      Object.entries(conversions).find(([name]) => new URLSearchParams(query).has(name)) ?? [];
    return `export default ${JSON.stringify(convert(file))};`;
  },
};
