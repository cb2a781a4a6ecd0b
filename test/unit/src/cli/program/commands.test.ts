import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { codename, commit, oldestCompatibleRelease, version } from '../../../../../src/common/version.ts';
import { describeHttpServer, loadUwsPackage } from '../../../../../src/http/uws-package.ts';
import { commandLevel } from '../../../../../src/state/machine/command-levels.ts';
import { cli } from '../../../../support/cli/cli.ts';

describe('carillon', () => {
  it('carillon prints its help if no command is given', async () => {
    const { exitCode, out, error } = await cli([]);
    expect([exitCode, error]).toEqual([0, '']);
    for (const name of ['agent', 'apply', 'jobs', 'logs', 'nodes', 'runs', 'status', 'why']) {
      expect(out).toMatch(new RegExp(`^  ${name}\\b`, 'm'));
    }
    expect((await cli(['help'])).out).toBe(out);
    expect((await cli(['-h'])).out).toBe(out);
  });

  it.each([
    [['nonsense'], "Error: unknown command 'nonsense'\n"],
    [['agent', '--nonsense'], "Error: unknown option '--nonsense'\n"],
    [['agent', '--servr'], "Error: unknown option '--servr'\n(Did you mean --server?)\n"],
    [['agent', '--node-name'], "Error: option '--node-name <name>' argument missing\n"],
    [['raft', 'remove-peer'], 'Error: raft remove-peer: --peer-id is missing'],
  ])('%j exits with code 1 and prints the error and the usage to stderr', async (args, message) => {
    const { exitCode, out, error } = await cli(args);
    expect(exitCode).toBe(1);
    expect(out).toBe('');
    expect(error.startsWith(message)).toBe(true);
    expect(error).toMatch(/^Usage: carillon /m);
  });
});

describe('carillon version', () => {
  it('carillon version prints the version, the commit, the data format and the HTTP server', async () => {
    expect((await cli(['version'])).out).toBe(
      `Name: Carillon\nVersion: ${version}\nCodename: ${codename}\nAgent Protocol: 5 (compatible back to: 2)\n` +
        `Commit: ${commit}\nData Format: ${commandLevel} (readable by: ${oldestCompatibleRelease} or newer)\n` +
        `HTTP Server: ${describeHttpServer(loadUwsPackage())}\n`,
    );
  });

  it('the version of the CLI matches package.json', () => {
    // The build writes a later version into the compiled module.
    const { version: declared } = JSON.parse(readFileSync('package.json', 'utf8'));
    expect(readFileSync('src/common/version.ts', 'utf8')).toContain(`export const version = '${declared}';`);
  });
});

describe('carillon keygen', () => {
  it('carillon keygen prints only 16 random bytes in base64', async () => {
    const [first, second] = [await cli(['keygen']), await cli(['keygen'])];
    expect(first.out).toMatch(/^[A-Za-z0-9+/]{22}==\n$/);
    expect(Buffer.from(first.out, 'base64')).toHaveLength(16);
    expect(second.out).not.toBe(first.out);
  });
});

describe('carillon doc', () => {
  it('carillon doc writes a page for each command', async () => {
    const parent = mkdtempSync(join(tmpdir(), 'carillon-doc-'));
    const dir = join(parent, 'new');
    const first = await cli(['doc', '--dir', dir]);
    expect(first.out).toBe(
      `Directory ${dir} does not exist, creating...\nGenerating Carillon command-line documentation in ${dir} ...\nDone.\n`,
    );
    expect((await cli(['doc', `--dir=${dir}`])).out).not.toContain('does not exist');
    expect(readdirSync(dir)).toContain('carillon_nodes_raft_list-peers.md');
    for (const former of ['raft_list-peers', 'keygen'])
      expect(readFileSync(join(dir, `carillon_${former}.md`), 'utf8')).toContain(`slug: carillon_${former}\n`);
    expect(readFileSync(join(dir, 'carillon.md'), 'utf8')).not.toContain('carillon_keygen');
    const page = readFileSync(join(dir, 'carillon_agent.md'), 'utf8');
    expect(page).toMatch(
      /^---\ndate: .*\ntitle: "carillon agent"\nslug: carillon_agent\nurl: \/docs\/cli\/carillon_agent\/\n---\n/,
    );
    expect(page).toContain('--http-addr <address>');
    expect(page).toContain('* [carillon](/docs/cli/carillon/)');
    rmSync(parent, { recursive: true });
  });

  it('carillon doc --man prints a manual page', async () => {
    const { out } = await cli(['doc', '--man']);
    expect(out).toMatch(/^\.TH CARILLON 1 .*\n\.SH NAME\ncarillon \\- Carillon, /);
    expect(out).toContain('\n.TP\n\\-\\-http\\-addr <address>\nAddress of the HTTP API;');
  });

  it("carillon doc reports a directory that it can't write to", async () => {
    const { exitCode, error } = await cli(['doc', '--dir', '/dev/null/x']);
    expect(exitCode).toBe(1);
    expect(error).toMatch(/^Error: can't write into \/dev\/null\/x: /);
  });
});

describe('carillon agent', () => {
  it('carillon agent starts with the configuration from its flags, and returns the exit code of the node', async () => {
    const args = [
      'agent',
      '--server',
      '--ui=false',
      '--tag',
      'a=b',
      '--tag=c=d,e=f',
      '--mail-host',
      '',
      '--node-name',
      '--x',
    ];
    const { exitCode, started, error } = await cli(args, {}, 3);
    expect([exitCode, error]).toEqual([3, '']);
    expect(started?.config).toMatchObject({
      ui: false,
      server: true,
      nodeName: '--x',
      tags: { a: 'b', c: 'd', e: 'f' },
    });
    expect(started?.session.notices).toHaveLength(1);
    const again = await started?.session.reloadConfig();
    expect(again?.config).toEqual(started?.config);
    expect(again?.needRestart).toEqual([]);
  });

  it('carillon agent ignores arguments that belong to no flag, like Dkron, and warns about them', async () => {
    const { exitCode, started } = await cli(['agent', 'agent', '--server', 'false']);
    expect([exitCode, started?.config.server, started?.session.notices.at(-1)]).toEqual([
      0,
      true,
      {
        level: 'warn',
        message:
          'unexpected arguments on the command line: agent false: write the value of a flag after =, as in --server=true',
      },
    ]);
  });

  it('carillon --version prints only the version', async () => {
    expect(await cli(['--version'])).toMatchObject({ exitCode: 0, out: `${version}\n`, error: '' });
  });

  it("carillon agent doesn't start with invalid settings, and reports each of them", async () => {
    const { exitCode, started, error } = await cli(['agent', '--profile', 'moon', '--join', ':1']);
    expect([exitCode, started]).toEqual([1, null]);
    expect(error).toMatch(/^Error: --join: .*\nError: --profile: unknown profile: moon.*\nUsage: carillon agent/);
  });

  it('carillon agent --help shows the flags with their values and defaults', async () => {
    const { out, exitCode } = await cli(['agent', '--help']);
    expect(exitCode).toBe(0);
    expect(out).toContain('--ui[=true|false]');
    expect(out).toMatch(/--http-addr <address> .*\(default 127\.0\.0\.1:8080\)/);
    // Links only make sense in the documentation.
    expect(out).toContain('keys that encrypt the secrets of jobs');
    expect(out).not.toContain('](');
  });
});

describe('carillon leave', () => {
  async function withApi(status: number, test: (url: string, seen: string[]) => Promise<void>): Promise<void> {
    const seen: string[] = [];
    const server = createServer((request, response) => {
      seen.push(`${request.method} ${request.url}`);
      response.writeHead(status).end('{}');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const address = server.address();
    try {
      await test(`http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`, seen);
    } finally {
      server.close();
    }
  }

  it('carillon leave sends POST /v1/leave to the agent', async () => {
    await withApi(200, async (url, seen) => {
      const { exitCode, out } = await cli(['leave', '--api', url]);
      expect([exitCode, out, seen]).toEqual([0, 'Left the cluster successfully\n', ['POST /v1/leave']]);
    });
  });

  it('carillon leave reports if the agent refuses or is unreachable, or if the URL is invalid', async () => {
    await withApi(500, async (url) => {
      expect((await cli(['leave', '--api', url])).error).toMatch(/^Error: the agent at .* has not left the cluster: /);
    });
    const unreachable = await cli(['leave', '--api', 'http://127.0.0.1:9']);
    expect([unreachable.exitCode, unreachable.error]).toEqual([
      4,
      expect.stringMatching(/^Error: can't connect to http/),
    ]);
    expect((await cli(['leave', '--api', 'nowhere'])).error).toMatch(/^Error: --api: nowhere is not the URL/);
  });
});
