import type { StringMap } from '../../src/common/string-map.ts';
import type { NodeName } from '../../src/common/units.ts';
import { jobOfInstance } from '../../src/state/jobs/instances/names.ts';
import type { AttemptStart } from '../../src/state/machine/changes.ts';
import {
  accepts,
  allowCommand,
  demandOf,
  describeRefusal,
  usesServersDisk,
} from '../../src/state/nodes/allow-lists.ts';
import type { Member } from '../membership/protocol.ts';

/**
 * Checks each attempt of an operator's job just before it is sent. The selector has usually left out the nodes that don't
 * accept the job. But a retry or a step can be bound to a node, and a job or a list can change after the node was chosen.
 */
export class OperatorGate {
  readonly #nodeName: NodeName;
  #members: readonly Pick<Member, 'name' | 'tags'>[] = [];
  #tags: ReadonlyMap<NodeName, StringMap> | null = null;

  constructor(nodeName: NodeName) {
    this.#nodeName = nodeName;
  }

  setMembers(members: readonly Pick<Member, 'name' | 'tags'>[]): void {
    this.#members = members;
    this.#tags = null;
  }

  /** A start that is refused reaches its node without secrets, and with the reason for which the node lets it fail. */
  admit(start: AttemptStart): AttemptStart {
    if (start.demand === undefined) return start;
    const problem = this.#refusalOf(start.node, start.demand, start) ?? this.#refusalOfProcessors(start);
    return problem === null ? start : { ...start, secrets: { values: {}, problem } };
  }

  /** The leader may have changed since the attempt was admitted. */
  withAllowedProcessors(start: AttemptStart): AttemptStart {
    if (this.#refusalOfProcessors(start) === null) return start;
    const allowed = Object.entries(start.processors ?? {}).filter(([name]) => !usesServersDisk(name));
    return { ...start, processors: Object.fromEntries(allowed) };
  }

  #refusalOfProcessors(start: AttemptStart): string | null {
    const processor =
      start.savedByOperator === true ? Object.keys(start.processors ?? {}).find(usesServersDisk) : undefined;
    const refusal = processor && this.#refusalOf(this.#nodeName, demandOf('program', start.job), start);
    return refusal ? `the processor ${processor} runs on the leader, and ${refusal}` : null;
  }

  #refusalOf(node: NodeName, demand: string, { job }: AttemptStart): string | null {
    this.#tags ??= new Map(this.#members.map(({ name, tags }) => [name, tags]));
    const own = this.#tags.get(node);
    if (own === undefined) return `the node ${node} is no member of the cluster`;
    if (accepts(own, demand)) return null;
    return `${describeRefusal(node, own)}. An admin can allow the job: ${allowCommand(new Map([[node, own]]), jobOfInstance(job))}`;
  }
}
