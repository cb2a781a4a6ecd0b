import type { PrintedPassword } from '../runs/attempts/attempt-result.ts';
import { HIDDEN } from '../secrets/masked-command.ts';

/*
 * Upgrading from 0.13: its nodes leave the passwords of an `env_file` in the output, and report where each one last
 * occurs. They are masked wherever Carillon quotes such an output.
 */

const limits = {
  /** Maximum number of different passwords that are masked in an output. Each line of a private key counts. */
  printedPasswords: 1_000,
} as const;

/** Undefined if there are none. */
type Printed = readonly PrintedPassword[] | undefined;

const asBuffer = ({ buffer, byteOffset, length }: Uint8Array): Buffer => Buffer.from(buffer, byteOffset, length);

export function locatePasswords(output: Uint8Array, passwords: readonly Uint8Array[]): Printed {
  const searched = asBuffer(output);
  const found = passwords.flatMap((password) => {
    const at = searched.lastIndexOf(password);
    return at < 0 ? [] : { bytesFromEnd: output.length - at, bytes: password.length };
  });
  // Alerts quote the end of the output, so the passwords there matter most.
  found.sort((a, b) => a.bytesFromEnd - b.bytesFromEnd);
  return found.length === 0 ? undefined : found.slice(0, limits.printedPasswords);
}

const passwordsIn = (output: Uint8Array, printed: readonly PrintedPassword[]): readonly Uint8Array[] =>
  printed
    .slice(0, limits.printedPasswords)
    .filter(({ bytesFromEnd, bytes }) => bytes > 0 && bytes <= bytesFromEnd && bytesFromEnd <= output.length)
    .map(({ bytesFromEnd, bytes }) => output.subarray(-bytesFromEnd).subarray(0, bytes));

/** Finds the passwords of a result again after its output was edited. Cutting off the beginning doesn't move them. */
export const relocatePasswords = (
  { output, printedPasswords }: { readonly output: Uint8Array; readonly printedPasswords?: Printed },
  edited: Uint8Array,
): Printed => printedPasswords && locatePasswords(edited, passwordsIn(output, printedPasswords));

/** Returns the output with `***` in place of each occurrence of these passwords. */
export function quotableOutput(output: Uint8Array, printed: Printed): Uint8Array {
  if (printed === undefined) return output;
  const searched = asBuffer(output);
  // All bytes are marked before any are replaced, because passwords may overlap.
  const marks = new Uint8Array(output.length + 1);
  for (const password of passwordsIn(output, printed)) {
    for (let at = searched.indexOf(password); at >= 0; at = searched.indexOf(password, at + password.length))
      marks.fill(1, at, at + password.length);
  }
  const stars = Buffer.from(HIDDEN);
  const pieces: Uint8Array[] = [];
  let shownFrom = 0;
  for (let at = marks.indexOf(1); at >= 0; at = marks.indexOf(1, shownFrom)) {
    pieces.push(output.subarray(shownFrom, at), stars);
    shownFrom = marks.indexOf(0, at);
  }
  return Buffer.concat([...pieces, output.subarray(shownFrom)]);
}
