import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { createPluginRunner } from '../../../src/executors/plugins/runner.ts';
import type { PluginResult, PluginRunner } from '../../../src/executors/plugins/types.ts';
import type { AttemptHandle } from '../../../src/state/jobs/executors.ts';

/** The compiled scripts that a node uses, because other processes and threads can't load TypeScript. */
export const pluginScripts = pathToFileURL(
  `${path.resolve(import.meta.dirname, '../../../dist/bundle/src/executors/plugins')}/`,
);

export function dkronRunner(program: string, timeoutMs = 60_000): PluginRunner {
  const shell = (): never => {
    throw new Error('a plugin must not run in a shell');
  };
  return createPluginRunner({ type: 'dkron', path: program, timeoutMs }, { shell, scripts: pluginScripts });
}

export interface ObservedCall {
  readonly handle: AttemptHandle;
  readonly ended: Promise<PluginResult & { readonly text: string }>;
  /** Resolves when the output so far contains the text. */
  saw(text: string): Promise<void>;
}

let calls = 0;

/** Calls a plugin as an attempt does. */
export function callPlugin(
  runner: PluginRunner,
  message: Readonly<Record<string, unknown>>,
  outputLimitBytes = 1_000,
): ObservedCall {
  calls += 1;
  let written = '';
  const waiting: { readonly text: string; readonly seen: () => void }[] = [];
  let end: (result: PluginResult) => void = () => undefined;
  const ended = new Promise<PluginResult>((resolve) => {
    end = resolve;
  });
  const id = `18000000000000${String(process.pid).padStart(8, '0')}${calls}-n0`;
  const handle = runner.run(
    { id, jobName: 'bell', scheduledAtMs: 0, attempt: 1, message, outputLimitBytes },
    {
      output: (chunk) => {
        written = (written + Buffer.from(chunk).toString()).slice(-10_000);
        for (const { text, seen } of waiting) if (written.includes(text)) seen();
      },
      ended: end,
    },
  );
  return {
    handle,
    ended: ended.then((result) => ({ ...result, text: Buffer.from(result.output).toString() })),
    saw: (text) => new Promise((seen) => (written.includes(text) ? seen() : waiting.push({ text, seen }))),
  };
}

export const closeRunner = (runner: PluginRunner): Promise<void> => new Promise((closed) => runner.close(closed));
