/** Counts the records of the state that each turn of an actor reads or writes. */
export class RecordMeter {
  /** Called at the end of each turn that has used records. */
  onTurn: (actor: string, records: number) => void = () => {};
  /** Called while the records are used, so the stack shows by which function. */
  onRecords: (records: number) => void = () => {};
  /** Null between turns, where only tests read. */
  #records: number | null = null;

  /** Must be called at the beginning and at the end of each turn. */
  turnChanged(actor: string): void {
    const records = this.#records;
    this.#records = records === null ? 0 : null;
    if (records !== null && records > 0) this.onTurn(actor, records);
  }

  count(records: number): void {
    if (this.#records === null) return;
    this.#records += records;
    this.onRecords(records);
  }
}
