/** A part of a page, from one heading to the next. */
export interface Section {
  /** Such as `docs/guide/schedules#holidays`. */
  readonly address: string;
  readonly page: string;
  /** Empty for the text below the title of the page. */
  readonly heading: string;
  readonly text: string;
}

export const titleOf = ({ page, heading }: Section): string => (heading === '' ? page : `${page}: ${heading}`);

/** Returns the sections that contain all words of the search, best match first. */
export function findSections(sections: readonly Section[], search: string): readonly Section[] {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return [];
  return sections
    .map((section) => ({ section, scores: words.map((word) => scoreOf(section, word)) }))
    .filter(({ scores }) => !scores.includes(0))
    .map(({ section, scores }) => ({ section, score: scores.reduce((sum, one) => sum + one) / distanceOf(section) }))
    .sort((a, b) => b.score - a.score)
    .map(({ section }) => section);
}

/** Long references mention everything, so a word counts most in a heading, and only up to three times in a text. */
function scoreOf({ page, heading, text }: Section, word: string): number {
  const inHeading = (heading || page).toLowerCase().includes(word) ? 10 : 0;
  const inPage = page.toLowerCase().includes(word) ? 2 : 0;
  return inHeading + inPage + Math.min(3, text.toLowerCase().split(word).length - 1);
}

/** People who ask for help in the web interface rarely want to change the code. */
export const isInternal = ({ address }: Section): boolean => address.startsWith('docs/internals/');

const distanceOf = (section: Section): number => (isInternal(section) ? 4 : 1);

const excerptLength = 160;

/** Returns the part of the text around the first word of the search. */
export function excerptOf({ text }: Section, search: string): string {
  const [word = ''] = search.trim().toLowerCase().split(/\s+/);
  const at = text.toLowerCase().indexOf(word);
  const start = at < excerptLength / 2 ? 0 : text.lastIndexOf(' ', at - excerptLength / 4) + 1;
  const end = start + excerptLength;
  return `${start > 0 ? '…' : ''}${text.slice(start, end)}${end < text.length ? '…' : ''}`;
}
