import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** The parts of a response that are compared. A header is null if the response doesn't have it. */
export interface Answer {
  readonly status: number;
  readonly type: string | null;
  readonly total: string | null;
  readonly location: string | null;
  readonly allowOrigin: string | null;
  readonly allow: string | null;
  readonly response: string;
}

/** A request that was sent to Dkron, and its response. */
export interface RequestStep extends Answer {
  readonly id: string;
  readonly case: number;
  readonly step: number;
  readonly method: string;
  readonly path: string;
  readonly body?: string | null;
  readonly headers?: Readonly<Record<string, string>> | null;
  readonly setup?: boolean;
  readonly nowait?: boolean;
  readonly save?: Readonly<Record<string, string>>;
}

/** A pause for work in the background, in milliseconds. */
export interface WaitStep {
  readonly case: number;
  readonly step: number;
  readonly wait: number;
}

export type Step = RequestStep | WaitStep;

export interface Recording {
  readonly part: string;
  readonly steps: readonly Step[];
}

export const isWait = (step: Step): step is WaitStep => 'wait' in step;
export const isRequest = (step: Step): step is RequestStep => !isWait(step);

const fixtures = path.resolve(import.meta.dirname, '../../fixtures/dkron-golden');

/** The recorded jobs write files into this folder. On a shared host, it may belong to another user. */
const recordedFolder = '/tmp/golden-files';

/** Returns all recordings, one per file. Each one starts on a server without jobs. */
export function loadRecordings(outputFolder = recordedFolder): Recording[] {
  const files = readdirSync(fixtures)
    .filter((file) => file.endsWith('.jsonl'))
    .sort();
  return files.map((file) => ({
    part: path.basename(file, '.jsonl'),
    steps: readFileSync(path.join(fixtures, file), 'utf8')
      .replaceAll(recordedFolder, outputFolder)
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as Step),
  }));
}

/** Groups consecutive steps that have the same case number. */
export function casesOf(recording: Recording): Step[][] {
  const cases: Step[][] = [];
  for (const step of recording.steps) {
    const current = cases.at(-1);
    if (current?.[0]?.case === step.case) current.push(step);
    else cases.push([step]);
  }
  return cases;
}
