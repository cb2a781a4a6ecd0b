import { shellQuoted } from '../../importers/crontab/foreign-bytes.ts';

/** Quotes a text if the shell wouldn't read it as a single word otherwise. */
export const wordOf = (text: string): string => (/^[\w@%+=:,./-]+$/.test(text) ? text : shellQuoted(text));
