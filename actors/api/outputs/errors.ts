import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const outputErrors = {
  output_not_stored: [404, 'The attempt is still running: its output is stored when it ends.'],
  output_damaged: [500, 'The stored output is damaged on this server: ask another one, and check the disk.'],
  whole_output_gone: [404, 'The node of the attempt does not have its whole output.'],
  output_node_away: [503, 'The node with the whole output does not respond.'],
} as const satisfies ErrorTexts;
