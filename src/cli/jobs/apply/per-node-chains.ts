import type { JsonObject } from '../../../encoding/json-object.ts';
import { isComputedKey } from '../../../state/jobs/definition/defined-part.ts';
import { parentsIn } from '../../client/api-client.ts';

/*
 * All jobs of a chain must agree on `per_node`, but each is saved with its own request. So the later steps leave the chain
 * while the first one changes, and then join it again.
 */

/** A request that saves a job. `undo` is the body that takes it back. */
export interface SwitchStep {
  readonly name: string;
  readonly body: string;
  readonly undo: string;
}

/** The stored and the new definition of a job. */
export interface Edit {
  readonly name: string;
  readonly before: JsonObject;
  readonly after: JsonObject;
}

const isSwitched = ({ before, after }: Edit): boolean => (before.per_node === true) !== (after.per_node === true);
const keepsParents = ({ before, after }: Edit): boolean => parentsIn(before).join() === parentsIn(after).join();

const bodyOf = (job: JsonObject): string =>
  JSON.stringify(Object.fromEntries(Object.entries(job).filter(([key]) => !isComputedKey(key))));

const detached = ({ before }: Edit): string =>
  bodyOf({ ...before, schedule: '@manually', parent_job: '', after: null, placement: null, per_node: null });

/** Returns the steps for each chain that gains or loses `per_node`, and the edits that the server would refuse halfway. */
export function planSwitches(
  edits: readonly Edit[],
  childrenOf: (name: string) => readonly string[],
): { readonly switches: readonly (readonly SwitchStep[])[]; readonly problems: readonly string[] } {
  const problems = edits
    .filter((edit) => edit.before.per_node === true && !isSwitched(edit) && !keepsParents(edit))
    .map(
      ({ name }) => `job "${name}": the parent of a job with per_node can't change: create the job under another name`,
    );
  const switched = new Map(edits.filter(isSwitched).map((edit) => [edit.name, edit]));
  const firsts = [...switched.values()].filter(({ before }) => !parentsIn(before).some((name) => switched.has(name)));
  const switches = firsts.flatMap((first) => {
    // The set grows while it is iterated.
    const chain = new Set([first]);
    for (const parent of chain)
      for (const name of childrenOf(parent.name)) {
        const child = switched.get(name);
        if (child !== undefined && keepsParents(child)) chain.add(child);
        else
          problems.push(
            `job "${parent.name}": per_node can only change together with that of "${name}", which runs after it. Make other changes to the chain first`,
          );
      }
    return chain.size === 1 ? [] : [stepsOf(first, [...chain].slice(1))];
  });
  return { switches, problems };
}

/** `later`: each job after its parent. */
const stepsOf = (first: Edit, later: readonly Edit[]): readonly SwitchStep[] => [
  ...later.toReversed().map((edit) => ({ name: edit.name, body: detached(edit), undo: bodyOf(edit.before) })),
  { name: first.name, body: bodyOf(first.after), undo: bodyOf(first.before) },
  ...later.map((edit) => ({ name: edit.name, body: bodyOf(edit.after), undo: detached(edit) })),
];

/** Makes all steps, or none. `save` returns the server's reason for a refusal. Returns the reasons by job. */
export async function switchChain(
  steps: readonly SwitchStep[],
  save: (job: Pick<SwitchStep, 'name' | 'body'>) => Promise<string | null>,
): Promise<ReadonlyMap<string, string>> {
  for (const [at, step] of steps.entries()) {
    const message = await save(step);
    if (message === null) continue;
    const refused = new Map(
      steps.map(({ name }) => [name, name === step.name ? message : `${step.name} in its chain was rejected`]),
    );
    for (const { name, undo } of steps.slice(0, at).reverse()) {
      const failure = await save({ name, body: undo });
      if (failure !== null) refused.set(name, `its chain is interrupted until you apply the file again: ${failure}`);
    }
    return refused;
  }
  return new Map();
}
