import { expect } from 'vitest';
import { type Cell, titleOf } from './cells.ts';
import { Verdict } from './judge.ts';
import { knownFaults } from './known-faults.ts';
import { play } from './play.ts';

/** Plays a cell. If it has a fault, the test fails with the commands and their outputs. */
export async function checkCell(cell: Cell): Promise<void> {
  const seen = await play(cell);
  const { faults } = new Verdict(cell, seen);
  expect([...faults, ...seen.audited], `\n${seen.transcript}\n`).toEqual(knownFaults[titleOf(cell)] ?? []);
}
