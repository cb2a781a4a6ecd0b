import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeProgram } from '../support/node-process.ts';

/** Idle threads are sampled too, so a shorter interval would itself load the machine. */
const intervalMicros = 4_000;

/** The part of a `.cpuprofile` that depends on time. Times are microseconds of the monotonic clock. */
interface CpuProfile {
  readonly startTime: number;
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

/** Returns a build of Carillon whose threads each write a V8 profile to the folder when the node stops. */
export function profiled(program: NodeProgram, folder: string): NodeProgram {
  // The launcher is a shell script and a program for Node.js at the same time.
  const [, launcher = ''] = program.command;
  return {
    ...program,
    command: [
      process.execPath,
      '--cpu-prof',
      `--cpu-prof-interval=${intervalMicros}`,
      `--cpu-prof-dir=${folder}`,
      launcher,
    ],
  };
}

/** Copies the profiles without the samples outside of a period in Unix milliseconds, such as those of saving the jobs. */
export function saveProfiles(from: string, to: string, fromMs: number, untilMs: number): void {
  const clockOffsetMicros = Number(process.hrtime.bigint() / 1_000n) - Date.now() * 1_000;
  const startTime = fromMs * 1_000 + clockOffsetMicros;
  const endTime = untilMs * 1_000 + clockOffsetMicros;
  mkdirSync(to, { recursive: true });
  for (const name of readdirSync(from)) {
    const profile: CpuProfile = JSON.parse(readFileSync(join(from, name), 'utf8'));
    const samples: number[] = [];
    const timeDeltas: number[] = [];
    let time = profile.startTime;
    for (const [at, sample] of profile.samples.entries()) {
      const delta = profile.timeDeltas[at] ?? 0;
      time += delta;
      if (time < startTime || time > endTime) continue;
      samples.push(sample);
      timeDeltas.push(delta);
    }
    // If the node was restarted, each period only belongs to one of its processes.
    if (samples.length === 0) continue;
    writeFileSync(join(to, name), JSON.stringify({ ...profile, startTime, endTime, samples, timeDeltas }));
  }
}
