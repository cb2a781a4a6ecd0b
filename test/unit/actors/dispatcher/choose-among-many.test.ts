import { expect, it } from 'vitest';
import { Nodes } from '../../../../actors/dispatcher/core/nodes.ts';
import { epoch, monoMs, nodeName } from '../../../../src/common/units.ts';
import type { Worker } from '../../../../src/state/nodes/targets.ts';

const NODES = 2_000;
const oneOfAll = { fleet: 'yes:1', rack: 'except r0' };

function fleet(): Nodes {
  let seed = 1;
  const below = (bound: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % bound;
  };
  const nodes = new Nodes({ below });
  const workers = Array.from({ length: NODES }, (_, at) => ({
    node: nodeName(`n${at}`),
    epoch: epoch(1),
    tags: { fleet: 'yes', rack: `r${at % 2}` },
  }));
  for (const node of nodes.setWorkers(workers, [])) nodes.markReported(node);
  nodes.setListed(monoMs(0), new Map(workers.map(({ node, tags }) => [node, tags])), new Set());
  return nodes;
}

const numberOf = ({ node }: Pick<Worker, 'node'>): number => Number(node.slice(1));

it('one free node among thousands is chosen at random, without examining the others', () => {
  const nodes = fleet();
  let examined = 0;
  const isFull = (worker: Worker): number => {
    examined += 1;
    return Number(numberOf(worker) % 3 === 0);
  };
  const chosen = Array.from({ length: 100 }, () => nodes.choose(oneOfAll, isFull)).flatMap((one) => one.map(numberOf));
  expect(chosen).toHaveLength(100);
  expect(chosen.filter((number) => number % 2 === 0 || number % 3 === 0)).toEqual([]);
  expect(new Set(chosen).size).toBeGreaterThan(80);
  expect(examined).toBeLessThan(NODES);
});

it('the only free node is still found', () => {
  const chosen = fleet().choose(oneOfAll, (worker) => Number(numberOf(worker) !== 777));
  expect(chosen.map(numberOf)).toEqual([777]);
});
