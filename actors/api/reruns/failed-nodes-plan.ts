import type { NodeName } from '../../../src/common/units.ts';
import { listOf, objectOf, optional, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { isInstanceName, nodeOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { PlannedStep } from '../../../src/state/reruns/records.ts';
import { isPart } from '../../../src/state/runs/launch/purposes.ts';
import type { RunInput } from '../../../src/state/runs/records.ts';
import { inputJson, runInput } from '../runs/run-input.ts';

const nodeGroup = objectOf({
  nodes: { ...listOf(text), description: 'Empty if the nodes are chosen when the run starts.' },
  input: runInput,
});

export const failedNodesPlan = objectOf({
  runs: { ...listOf(nodeGroup), description: 'The work to repeat. Nodes with the same input share an entry.' },
  left_out: { ...listOf(text), description: "Sentences about work that can't be repeated now." },
  opens_at: optional({ ...time, description: "If the job's `hours` are closed: when they open." }),
});

interface NodeGroup {
  readonly nodes: NodeName[];
  readonly input: ValueOf<typeof runInput>;
}

interface NodeWork {
  readonly nodes: readonly NodeName[];
  readonly input?: RunInput | undefined;
}

function nodesOfStep({ job, purpose, input }: PlannedStep): readonly NodeName[] {
  if (isInstanceName(job)) return [nodeOfInstance(job)];
  if (isPart(purpose)) return purpose.nodes;
  return input?.node === undefined ? [] : [input.node];
}

export const workOfStep = (step: PlannedStep): NodeWork => ({ nodes: nodesOfStep(step), input: step.input });

export function groupByInput(work: readonly NodeWork[]): readonly NodeGroup[] {
  const groups = new Map<string, NodeGroup>();
  for (const { nodes, input: given = { params: {} } } of work) {
    const { node: _, ...input } = inputJson(given);
    const key = JSON.stringify([input, nodes.length === 0]);
    const group: NodeGroup = groups.get(key) ?? { nodes: [], input };
    group.nodes.push(...nodes);
    groups.set(key, group);
  }
  return [...groups.values()];
}
