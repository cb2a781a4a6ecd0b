import type { LogIndex, NodeName } from '../../src/common/units.ts';
import type { CommandResult, Origin } from '../../src/state/machine/command-results.ts';
import type { ProposalApplied } from './protocol.ts';

/** The result of a command, for the actor that proposed it. */
export interface ProposalResult {
  readonly actor: string;
  readonly applied: ProposalApplied;
}

/** Returns the results of an applied command, for the actors of this node that wait for them. */
export function resultsOf(
  nodeName: NodeName,
  { node, actor, epoch, sequence }: Origin,
  index: LogIndex,
  command: string,
  result: CommandResult,
): readonly ProposalResult[] {
  const applied: ProposalApplied = { type: 'proposalApplied', epoch, sequence, index, result };
  const results = node === nodeName ? [{ actor, applied }] : [];
  // A manual run is proposed by the dispatcher, which waits for the result too.
  return command === 'run' ? [...results, { actor: 'dispatcher', applied }] : results;
}
