import type { Plain } from '../../encoding/msgpack.ts';
import type { Store, StoreWrite } from '../../store/port.ts';
import { tableRange } from '../machine/keys.ts';
import { encodeFields, openFields } from '../machine/table-row.ts';

/** Early releases remember the result of a launch with the job's record in front of the stamp. Removes these records. */
export function shortenRememberedLaunches(store: Store): readonly StoreWrite[] {
  const writes: StoreWrite[] = [];
  store.range(tableRange('remembered'), (key, bytes) => {
    const [epoch, sequence, result] = openFields(bytes, 'remembered result').rest() as [Plain, Plain, Plain[]];
    const [type, job, runStamp] = result;
    if (type === 'launched' && job !== undefined && runStamp !== undefined)
      writes.push({ key: key.slice(), value: encodeFields([epoch, sequence, [type, runStamp]]) });
    return true;
  });
  return writes;
}
