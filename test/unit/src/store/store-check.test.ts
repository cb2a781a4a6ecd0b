import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { logProgress } from '../../../../actors/log/recovery/check-process.ts';
import { explainStop, findStartProblem } from '../../../../actors/log/recovery/start-check.ts';
import { wallMs } from '../../../../src/common/units.ts';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import { type LogLine, makeLogger } from '../../../../src/runtime/log.ts';
import { hasUncheckedStores, takeDataDirectory } from '../../../../src/store/data-directory.ts';
import { lmdbStores } from '../../../../src/store/lmdb-store.ts';
import { isStoreDamage, withRecoverAdvice } from '../../../../src/store/port.ts';
import { readStores } from '../../../../src/store/read-stores.ts';
import { type CheckStores, checkStoresApart, type DamagedStore } from '../../../../src/store/store-check.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'carillon-check-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Leaves the lock file of a process that has ended without releasing the directory. */
function crash(): void {
  writeFileSync(join(directory, 'carillon.lock'), JSON.stringify({ pid: 2 ** 22 + 1, startTicks: '1' }));
}

const problemWith = (checkStores: CheckStores) =>
  findStartProblem({ directory, hasOwnLog: true, isUnchecked: hasUncheckedStores(directory), checkStores });

describe('the start of a node', () => {
  it('a node checks its stores after a crash, and again at each start until they are undamaged', () => {
    const damaged: DamagedStore[] = [{ name: 'work', problem: 'a page is damaged' }];
    let checks = 0;
    const check: CheckStores = () => {
      checks += 1;
      return [...damaged];
    };
    expect([problemWith(check), checks]).toEqual([null, 0]);
    crash();
    for (const expected of [1, 2]) {
      expect(problemWith(check)).toEqual({
        exitCode: exitCodes.journalBroken,
        message: `a page is damaged: delete the folder ${join(directory, 'work')}; jobs that were running are then recorded as lost`,
      });
      expect(checks).toBe(expected);
      takeDataDirectory(directory)();
    }
    damaged.length = 0;
    expect([problemWith(check), problemWith(check), checks]).toEqual([null, null, 3]);
  });

  it('a node does not start if it has a state but no log', async () => {
    const state = lmdbStores(directory).open('state', 'write');
    await new Promise<void>((resolve) => state.close(resolve));
    expect(problemWith(() => [])).toMatchObject({ exitCode: exitCodes.logDamaged });
  });
});

describe('the exit code of a node that has stopped', () => {
  const damaged: CheckStores = () => [{ name: 'state', problem: 'a page is damaged' }];
  const stoppedWith = (exitCode: number, checkStores: CheckStores): number =>
    explainStop({ exitCode, message: 'the scheduler failed' }, directory, checkStores).exitCode;

  it.each([exitCodes.startFailed, exitCodes.gaveUp])(
    'is stateBroken instead of %d if a store is damaged',
    (exitCode) => {
      expect(stoppedWith(exitCode, damaged)).toBe(exitCodes.stateBroken);
      expect(stoppedWith(exitCode, () => [])).toBe(exitCode);
    },
  );

  it('an exit code that names a specific cause is not replaced, even if a store is damaged', () => {
    expect(stoppedWith(0, damaged)).toBe(0);
    expect(stoppedWith(exitCodes.httpAddress, damaged)).toBe(exitCodes.httpAddress);
  });
});

describe('the process that checks the stores', () => {
  const child = (script: string): readonly DamagedStore[] => {
    const program = join(directory, 'program.cjs');
    writeFileSync(program, script);
    return checkStoresApart(program)(directory);
  };
  const begin = `require('node:fs').writeSync(1, '{"name":"log"}\\n{"name":"log","problem":"bad"}\\n{"name":"state"}\\n');`;

  it('if a signal kills the process that checks the stores, the store that it was reading counts as damaged', () => {
    expect(child(`${begin} process.kill(process.pid, 'SIGSEGV'); setInterval(() => {}, 1e3);`)).toEqual([
      { name: 'log', problem: 'bad' },
      { name: 'state', problem: `the process that checked ${join(directory, 'state', 'data.mdb')} ended with SIGSEGV` },
    ]);
  });

  it('reports the problems that were printed by the process that checks the stores', () => {
    expect(child(begin)).toEqual([{ name: 'log', problem: 'bad' }]);
  });
});

it('a slow check logs its beginning, and then its progress every ten seconds', async () => {
  const state = lmdbStores(directory).open('state', 'write');
  const writes = Array.from({ length: 20_000 }, (_, at) => ({ key: Buffer.from(`key ${at}`), value: Buffer.alloc(9) }));
  state.publish(writes);
  await new Promise<void>((resolve) => state.close(resolve));
  let nowMs = 0;
  const lines: LogLine[] = [];
  const log = makeLogger({ actor: 'main', level: 'info', now: () => wallMs(nowMs), emit: (line) => lines.push(line) });
  const report = logProgress(log, () => nowMs);
  const checked = readStores(directory, (progress) => {
    nowMs += 2_000;
    report(progress);
  });
  expect([...checked]).toEqual([{ name: 'state' }]);
  expect(lines.map(({ at }) => at)).toEqual(lines.map((_, index) => index * 10_000));
  const percents = lines.slice(1).map(({ fields }) => Number(fields?.percent));
  expect(percents).toEqual(percents.toSorted((a, b) => a - b));
  expect(percents[0]).toBeLessThan(20);
  expect(percents.at(-1)).toBeGreaterThan(80);
});

it('only LMDB errors about damaged pages count as store damage', () => {
  const lmdbError = (code: number): Error => Object.assign(new Error('from LMDB'), { code });
  expect([-30_796, -30_797, -30_792, 5].map((code) => isStoreDamage(lmdbError(code)))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

describe('the advice to run `carillon recover`', () => {
  it('the advice to run `carillon recover` is added to a message only once', () => {
    const message = withRecoverAdvice('the log is damaged');
    expect(message).toBe("the log is damaged; run 'carillon recover' to see what to do");
    expect(withRecoverAdvice(message)).toBe(message);
  });
});
