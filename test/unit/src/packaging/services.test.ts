import { spawnSync } from 'node:child_process';
import { parseXml } from '@rgrove/parse-xml';
import { expect, it } from 'vitest';
import { systems } from '../../../../src/platform/system.ts';
import { needs } from '../../../support/processes/programs.ts';
import { readText, repository } from '../../../support/repository/source-tree.ts';

it.each(['windows/carillon-service.xml', 'macos/carillon.plist'])('%s is XML, and only uses existing flags', (name) => {
  const flags = parseXml(readText(`src/packaging/${name}`)).root?.text.match(/--[\w-]+/g) ?? [];
  expect(flags).toContain('--drain-timeout');
  for (const flag of flags) expect(readText('docs/reference/configuration.md')).toContain(`- \`${flag} `);
});

it('the daemon of macOS only runs files from folders of root, and has the paths that the manual names', () => {
  const plist = readText('src/packaging/macos/carillon.plist').replace(/<!--.*?-->/gs, '');
  const valuesOf = (key: string): string[] =>
    new RegExp(`<key>${key}</key>(.*?)<key>`, 's').exec(plist)?.[1]?.match(/(?<=<string>)[^<]+/g) ?? [];
  const [node, program, , dataFlag, jobFlag = ''] = valuesOf('ProgramArguments');
  expect([node, program]).toEqual(['/opt/carillon/bin/node', '/opt/carillon/bin/carillon']);
  expect(valuesOf('PATH')).toEqual(['/usr/bin:/bin:/usr/sbin:/sbin']);
  expect(dataFlag).toBe(`--data-dir=${systems.darwin?.serviceData}`);
  const manual = readText('docs/operate/windows-and-macos.md');
  expect(manual).toContain(`Its data is in \`${systems.darwin?.serviceData}\``);
  expect(manual).toContain(`Jobs start in \`${jobFlag.replace('--job-dir=', '')}\``);
  expect(manual).toContain(`begin at \`${valuesOf('WorkingDirectory')}\``);
});

it('the service of Linux has the data directory in which the command line looks for the admin token', () => {
  expect(readText('src/packaging/debian/carillon.service')).toContain(` --data-dir=${systems.linux?.serviceData} `);
});

it('the service of Windows may stop for longer than its jobs get, and the manual only stops it with a command that waits', () => {
  const service = readText('src/packaging/windows/carillon-service.xml');
  const [drain, stop] = [/--drain-timeout=(\d+)m/, /<stoptimeout>(\d+) min/].map((time) => time.exec(service)?.[1]);
  expect(Number(stop)).toBeGreaterThan(Number(drain));
  const commands = readText('docs/operate/windows-and-macos.md').match(/carillon-service stop\w*/g);
  expect(commands).toEqual(['carillon-service stopwait']);
});

it('actionlint accepts the workflow', needs('actionlint'), () => {
  const { stdout, status } = spawnSync('actionlint', ['.github/workflows/test.yml'], {
    cwd: repository,
    encoding: 'utf8',
  });
  expect([stdout, status]).toEqual(['', 0]);
});
