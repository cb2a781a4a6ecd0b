import { crc32c } from '../encoding/crc32c.ts';

/** Latin letters that aren't a plain letter with an accent. */
const spellings: Readonly<Record<string, string>> = {
  ß: 'ss',
  æ: 'ae',
  œ: 'oe',
  ø: 'o',
  ł: 'l',
  đ: 'd',
  ð: 'd',
  þ: 'th',
  ı: 'i',
};

export const withHash = (name: string, text: string): string =>
  `${name}-${crc32c(new TextEncoder().encode(text)).toString(16).padStart(8, '0').slice(0, 6)}`;

/**
 * Converts a title to a valid name of a job, pool or secret. Latin letters lose their accents. Scripts without lower
 * case, such as Chinese, aren't allowed in names, so a hash of the title tells such names apart.
 */
export function readableName(title: string): string {
  const plain = title
    .normalize('NFKD')
    .toLowerCase()
    .replace(/(?<=\p{Script=Latin})\p{M}+/gu, '')
    .normalize('NFC')
    .replace(/./gu, (letter) => spellings[letter] ?? letter);
  const name = plain.replace(/[^\p{Ll}0-9_]+/gu, '-').replace(/^-|-$/g, '');
  return name === '' || /(?!\p{Ll})\p{L}/u.test(plain) ? withHash(name || 'job', title.normalize('NFC')) : name;
}
