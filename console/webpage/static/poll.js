// Work that the page repeats for as long as it is open.

// poll calls work again and again, with a pause after each call. The function that it returns ends
// the current or the next pause.
export function poll(pause, work) {
  let wake
  async function run() {
    for (;;) {
      const woken = new Promise((done) => { wake = done })
      await work().catch(console.error)
      setTimeout(wake, pause)
      await woken
    }
  }
  run()
  return () => wake()
}
