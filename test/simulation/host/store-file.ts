import type { StoreWrite } from '../../../src/store/port.ts';
import { SortedBytes } from '../../support/fakes/sorted-bytes.ts';

/** A store on the simulated disk. */
export class StoreFile {
  content = new SortedBytes();
  /** The incarnation of an actor that has opened the store for writing. Null if there is none. */
  writer: { readonly isFlushing: boolean } | null = null;
  /** Whether the writer has opened the store since the node started. Readers must be opened after the writer. */
  writerWasOpen = false;
  /** Whether the writer was notified of a failed flush since the node started. */
  hasFailed = false;
  /** The previous values of all published writes that aren't durable yet, oldest first. */
  unflushed: StoreWrite[] = [];
}
