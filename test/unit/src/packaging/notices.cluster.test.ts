import { expect, it } from 'vitest';
import { readText } from '../../../support/repository/source-tree.ts';

it("the packages have the licences of the libraries that are copied into the nodes' code and the web interface", () => {
  expect(JSON.parse(readText('package.json')).files).toContain('dist/NOTICES.txt');
  const notices = readText('dist/NOTICES.txt').split(/^={80}\n/m);
  const noticeOf = (name: string): string => notices.find((text) => text.startsWith(`${name} `)) ?? '';
  for (const name of ['amqplib', '@codemirror/view', 'react', '@fontsource-variable/inter', 'undici'])
    expect(noticeOf(name), name).toMatch(/Permission is hereby granted/);
  expect(noticeOf('@platformatic/kafka')).toContain('Apache License');
  expect(noticeOf('vitest')).toBe('');
});
