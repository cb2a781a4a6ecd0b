import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, ConnectionFailedError, objectIn } from '../client/api-client.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { attemptPath } from '../runs/attempt-requests.ts';
import { OutputPrinter } from './output-printer.ts';
import { Retries, retryPauseMs } from './retries.ts';

/** Prints the output of an attempt from its first byte. Throws an error after the last byte if a part is missing. */
export async function printWholeOutput(client: ApiClient, job: string, id: string, host: CliHost): Promise<void> {
  const about = `attempt ${visible(id)} of job ${visible(job)}`;
  const printer = new OutputPrinter(host);
  let bytes = 0;
  const printRest = async (): Promise<void> => {
    const path = attemptPath(job, id, bytes === 0 ? '/output?full' : `/output?full&from=${bytes}`);
    for await (const piece of client.follow({ method: 'GET', path, about }, new AbortController().signal)) {
      bytes += piece.length;
      await printer.print(piece);
    }
  };
  try {
    await resumeUntilDone(printRest, () => bytes, host);
  } catch (error) {
    if (bytes === 0 || !(error instanceof CliError)) throw error;
    const lost = `the output is incomplete, and can't be continued after ${bytes.toLocaleString('en')} bytes`;
    throw new CliError(`${lost}: ${error.message}`, exitCodes.unreachable);
  } finally {
    printer.end();
  }
  const checked = await client.send({ method: 'GET', path: attemptPath(job, id, '/whole-output'), about });
  const found = checked.status === 200 ? objectIn(checked) : {};
  if (found.partial_bytes !== undefined) throw new CliError(visible(textOf(found, 'problem')), exitCodes.refused);
}

/**
 * Repeats a download whose connection is lost. The server closes it if the reader pauses, as `less` does. That is normal, so
 * the user is only told if a new connection doesn't help.
 */
async function resumeUntilDone(
  printRest: () => Promise<void>,
  printedBytes: () => number,
  host: CliHost,
): Promise<void> {
  const retries = new Retries(host);
  for (;;) {
    const bytesBefore = printedBytes();
    try {
      await printRest();
      return;
    } catch (error) {
      // If the first request fails, the usual cause is a wrong address.
      if (!(error instanceof ConnectionFailedError) || printedBytes() === 0) throw error;
      if (printedBytes() > bytesBefore) {
        retries.renew();
        continue;
      }
      retries.excuse(error);
      retries.count();
    }
    await host.clock.pause(retryPauseMs, new AbortController().signal);
  }
}
