// Answers may arrive in any order. Only the one for the latest selection may reach the page.

// latestOnly returns a function that begins a load. That returns another function, which reports
// whether the load is still the latest one.
export function latestOnly() {
  let latest = 0
  return () => {
    const load = ++latest
    return () => load === latest
  }
}
