import { createHash } from 'node:crypto';

/** These programs choose the language by the extension of a file, or refuse other files. */
const extensions: readonly (readonly [programs: RegExp, extension: string])[] = [
  [/^(?:tsx|ts-node(?:-\w+)?|deno|bun)$/, '.ts'],
  [/^(?:node|nodejs)$/, '.js'],
  [/^zx$/, '.mjs'],
  [/^(?:uv|pipx)$/, '.py'],
  [/^(?:pwsh|powershell)$/, '.ps1'],
];

/** A name in a tar archive, in which containers get their script, has at most 100 bytes. */
const MAX_JOB_BYTES = 80;
const KEPT_CHARACTERS = 16;

/**
 * Returns the name of the file from which a script runs. Scripts name their locks and logs after it, so it differs
 * between jobs. Without `.job`, the Python script of a job `email` would import itself.
 */
export function scriptFileName(job: string, interpreter: string | null): string {
  const programs = (interpreter ?? '').split(/\s+/).map((word) => word.replace(/^.*[\\/]|^-S|\.exe$|@.*/g, ''));
  const [, extension = ''] = extensions.find(([known]) => programs.some((program) => known.test(program))) ?? [];
  if (Buffer.byteLength(job) <= MAX_JOB_BYTES) return `${job}.job${extension}`;
  const hash = createHash('sha256').update(job).digest('hex').slice(0, KEPT_CHARACTERS);
  return `${[...job].slice(0, KEPT_CHARACTERS).join('')}-${hash}.job${extension}`;
}
