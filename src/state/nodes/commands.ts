import type { NodeName } from '../../common/units.ts';
import { nullable, record, text } from '../../encoding/shapes.ts';
import { command } from '../machine/command-row.ts';
import { applySetCordon } from './apply-cordon.ts';
import { cordon } from './records.ts';

export const nodeCommands = {
  /** `value`: null if the node may start new executions again. */
  setCordon: command({
    code: 63,
    fields: record({ node: text<NodeName>(), value: nullable(cordon) }),
    // Counts as a deletion, because the node may need maintenance because its disk is full.
    purpose: 'deletion',
    audit: ({ node, value }) => ({ action: value === null ? 'node_uncordoned' : 'node_cordoned', about: node }),
    apply: applySetCordon,
  }),
};
