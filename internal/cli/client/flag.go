// SPDX-License-Identifier: Apache-2.0

package client

import "github.com/spf13/cobra"

// AddFlag adds the flag --worker to a command and the commands below it. Help does not show the address in the
// environment, which can have a password.
func AddFlag(cmd *cobra.Command, address *string, usage string) {
	flags := cmd.PersistentFlags()
	flags.StringVar(address, "worker", Address(), usage+"; "+AddressVariable+" sets the default")
	flags.Lookup("worker").DefValue = DefaultAddress
}
