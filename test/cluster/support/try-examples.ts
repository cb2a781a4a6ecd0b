import { freePorts } from '../../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../../support/processes/node-process.ts';
import { examplesIn } from '../../support/repository/document-examples.ts';
import { TemporaryFolder } from '../../support/temporary-folder.ts';
import { DocumentRunner, type Ran } from './document-runner.ts';

/** Readers start their node with `npm start`, which sets the rule for clock changes. */
const readersFlags = [fewThreads, '--clock-change=once', '--catchup-window=half_interval'];

/** Each document gets a new node, because its examples show numbers that a used one has given away, such as `Rerun 1`. */
export async function tryExamples(document: string, flags: readonly string[] = []): Promise<readonly Ran[]> {
  const inbound = document.includes('inbound-addr') ? [`--inbound-addr=127.0.0.1:${await freePorts(1)}`] : [];
  const node = await NodeProcess.start({ name: 'node1', flags: [...readersFlags, ...flags, ...inbound] });
  const folder = new TemporaryFolder();
  const runner = new DocumentRunner(node, folder);
  try {
    return await runner.run(examplesIn(document));
  } catch (error) {
    console.error(`--- log of the node\n${node.log}--- end of log`);
    throw error;
  } finally {
    runner.end();
    await node.dispose();
    folder.remove();
  }
}
