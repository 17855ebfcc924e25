package resp

// recoverCommand is deferred, and turns a panic into the error of the current command. The
// client gets it after the answers to its earlier commands. A panic outside of a command ends
// the connection, because commands and answers may no longer match.
func (c *client) recoverCommand(n *need) {
	value := recover()
	if value == nil {
		return
	}
	err := c.server.opts.Recovered(value)
	c.out, c.asked, c.held = c.out[:c.complete], asked{}, held{err: err}
	if !c.inCommand {
		c.quit, *n = true, end
	}
}

// recoverAnswer is deferred, and replaces an answer with an error if it has panicked.
func (c *client) recoverAnswer() {
	if value := recover(); value != nil {
		c.out = appendError(c.out[:c.complete], c.wording(c.server.opts.Recovered(value), 0))
	}
}
