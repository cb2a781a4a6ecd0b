import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { crontabsActor } from '../../../actors/crontabs/actor.ts';
import type { CrontabsCommand } from '../../../actors/crontabs/protocol.ts';
import { type NodeName, nodeName } from '../../../src/common/units.ts';
import { MachineFiles } from '../../../src/importers/crontab/crontab-files.ts';
import { type ApiHarness, testMember } from '../api/api-harness.ts';
import { fakeConfigHost } from '../fakes/config-host.ts';
import { ActorHarness } from '../fakes/fake-context.ts';
import { TemporaryFolder } from '../temporary-folder.ts';

/** A host in a temporary folder, with the actor that manages its crontabs. */
class CronAgent {
  readonly folder = new TemporaryFolder();
  /** Programs and folders that don't exist on the host. All others exist. */
  readonly missing = new Set<string>();
  #actor: ActorHarness<CrontabsCommand>;
  readonly #name: NodeName;

  constructor(name: NodeName) {
    this.#name = name;
    this.folder.write('etc/passwd', 'root:x:0:0::/root:/bin/sh\nann:x:1:1::/home/ann:/bin/sh\n');
    this.folder.write('etc/debian_version', '12\n');
    this.folder.write('etc/default/cron', 'TZ=UTC\n');
    this.#actor = this.#start();
  }

  /** Starts the actor again, as after a power failure. */
  restart(): void {
    this.#actor = this.#start();
  }

  read = (path: string): string => readFileSync(join(this.folder.path, path), 'utf8');

  async ask(message: CrontabsCommand): Promise<unknown> {
    const actor = this.#actor;
    const token = actor.deliverAsk(message);
    const reply = () => actor.replies.find((one) => one.token.askId === token.askId);
    await actor.until(() => reply() !== undefined);
    return reply()?.reply;
  }

  #start(): ActorHarness<CrontabsCommand> {
    const actor = new ActorHarness<CrontabsCommand>('crontabs');
    actor.start(
      crontabsActor,
      { nodeName: this.#name },
      {
        files: new MachineFiles(this.folder.path),
        config: fakeConfigHost(),
        runAs: async (_, command) => this.#runTests(command),
        listTimers: async () => ['logrotate'],
        listCronJobs: async () => ['shop/report'],
      },
    );
    return actor;
  }

  /** Each test is on its own line, and prints its number if it fails. */
  #runTests(command: string): string {
    const failed = command.split('\n').filter((line) => [...this.missing].some((path) => line.includes(path)));
    return failed.map((line) => `${line.replace(/.* /, '')}\n`).join('');
  }
}

export type { CronAgent };

/** Adds hosts to the cluster of an API. */
export function addCronAgents(harness: ApiHarness, names: readonly string[]): ReadonlyMap<string, CronAgent> {
  const agents = new Map(names.map((name) => [name, new CronAgent(nodeName(name))]));
  const tags = { ...testMember.tags, server: 'false', carillon_crontabs: 'on' };
  const members = names.map((name) => ({ ...testMember, name: nodeName(name), tags }));
  harness.members = [...harness.members, ...members];
  harness.askAgent = (node, message, done) => {
    const agent = agents.get(node);
    if (agent === undefined) done({ ok: false, reason: 'dead' });
    else void agent.ask(message as CrontabsCommand).then((reply) => done({ ok: true, reply }));
  };
  return agents;
}
