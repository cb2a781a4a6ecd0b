import { spawnSync } from 'node:child_process';
import { parseXml } from '@rgrove/parse-xml';
import { expect, it } from 'vitest';
import { needs } from '../../../support/processes/programs.ts';
import { readText, repository } from '../../../support/repository/source-tree.ts';

it.each(['windows/carillon-service.xml', 'macos/carillon.plist'])('%s is XML, and only uses existing flags', (name) => {
  const flags = parseXml(readText(`src/packaging/${name}`)).root?.text.match(/--[\w-]+/g) ?? [];
  expect(flags).toContain('--drain-timeout');
  for (const flag of flags) expect(readText('docs/reference/configuration.md')).toContain(`- \`${flag} `);
});

it('actionlint accepts the workflow', needs('actionlint'), () => {
  const { stdout, status } = spawnSync('actionlint', ['.github/workflows/test.yml'], {
    cwd: repository,
    encoding: 'utf8',
  });
  expect([stdout, status]).toEqual(['', 0]);
});
